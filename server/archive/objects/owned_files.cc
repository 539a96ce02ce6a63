// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/owned_files.h"

#include <endian.h>
#include <fcntl.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/random.h"

namespace server::archive {
namespace {

// Gives `user` the rights that `mode` has for the owner.
bool ShareByAcl(int file, uid_t user, mode_t mode) {
  const uint16_t rights = htole16(mode >> 6);
  const struct {
    posix_acl_xattr_header header;
    posix_acl_xattr_entry entries[5];
  } acl = {{htole32(POSIX_ACL_XATTR_VERSION)},
           {{htole16(ACL_USER_OBJ), rights, 0},
            {htole16(ACL_USER), rights, htole32(user)},
            {htole16(ACL_GROUP_OBJ), 0, 0},
            {htole16(ACL_MASK), rights, 0},
            {htole16(ACL_OTHER), 0, 0}}};
  return fsetxattr(file, "system.posix_acl_access", &acl, sizeof(acl), 0) == 0;
}

// Gives the group and other users the access that they have to the parent folder, and no more.
void ShareLikeParent(int file, const std::string& path, mode_t rights) {
  struct stat parent = {};
  if (stat(path.substr(0, path.rfind('/')).c_str(), &parent) != 0) return;
  const bool has_group = fchown(file, static_cast<uid_t>(-1), parent.st_gid) == 0;
  const mode_t shared = parent.st_mode & (has_group ? S_IRWXG | S_IRWXO : S_IRWXO);
  fchmod(file, (S_IRWXU | shared) & rights);
}

// Returns false if there was nothing to do. Some file systems have neither owners nor modes, so a
// refusal is no error.
bool GiveToWriter(int file, const std::string& path, const std::string& model) {
  struct stat made = {};
  if (fstat(file, &made) != 0) return false;
  const mode_t rights = S_ISDIR(made.st_mode) ? 0777 : 0666;
  const mode_t needed = rights & S_IRWXU;
  const bool was_masked = (made.st_mode & needed) != needed;
  if (was_masked) fchmod(file, made.st_mode | needed);
  struct stat writer = {};
  if (stat(model.c_str(), &writer) != 0 || writer.st_uid == made.st_uid) return was_masked;
  // Only root may give a file away.
  if (fchown(file, writer.st_uid, writer.st_gid) == 0) return true;
  if (!ShareByAcl(file, writer.st_uid, needed)) ShareLikeParent(file, path, rights);
  return true;
}

}  // namespace

absl::Status MakeOwnedFile(const std::string& path, const std::string& model) {
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0)
    return errno == EEXIST ? absl::OkStatus() : absl::ErrnoToStatus(errno, "open " + path);
  GiveToWriter(file, path, model);
  close(file);
  return absl::OkStatus();
}

absl::Status MakeOwnedFolder(const std::string& path, const std::string& model) {
  if (access(path.c_str(), F_OK) == 0) return absl::OkStatus();
  // No object has a '_' in its name, so lists skip the draft.
  const std::string draft = absl::StrCat(path, "_", absl::Hex(base::EntropySeed()));
  if (mkdir(draft.c_str(), 0700) != 0) return absl::ErrnoToStatus(errno, "make directory " + path);
  const absl::Cleanup remove_draft = [&draft] { rmdir(draft.c_str()); };
  const int folder = open(draft.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (folder < 0) return absl::ErrnoToStatus(errno, "make directory " + path);
  const bool was_changed = GiveToWriter(folder, path, model);
  close(folder);
  // Some mounts cannot rename a folder.
  if (!was_changed) return base::PosixFileSystem().MakeDirectory(path);
  // This replaces at most an empty folder, which Delete could remove too.
  if (rename(draft.c_str(), path.c_str()) == 0 || errno == ENOTEMPTY || errno == EEXIST) {
    return absl::OkStatus();
  }
  return absl::ErrnoToStatus(errno, "make directory " + path);
}

}  // namespace server::archive
