// SPDX-License-Identifier: Apache-2.0
//
// commands.h: lists the declarations of all commands. Each stands beside its handler, except for
// those of etcdctl, which are in arguments.cc and flags_*.cc.
//
// Threads: one.

#pragma once

#include "client/ctl/command_line/declaration.h"

namespace client {

using Declaration = void(CLI::App* parent, Arguments* arguments);

Declaration AddAccessVerbs, AddApplications, AddApply, AddArchive, AddCluster, AddCompletion,
    AddCopy, AddDiff, AddEdit, AddEndpointVerbs, AddExport, AddHistory, AddInspect, AddKeyVerbs,
    AddLeaseVerbs, AddList, AddMaintenanceVerbs, AddMemberVerbs, AddMirrorVerb, AddNacos,
    AddNacosMirror, AddNacosRights, AddPolicy, AddProposal, AddRetention, AddRollback, AddRollout,
    AddSearch, AddSecretVerbs, AddSessionVerbs, AddSignOn, AddSnapshotVerbs, AddSwitch, AddSync,
    AddWatchVerb;

// Adds them all, in the groups of --help.
Declaration AddCommands;

}  // namespace client
