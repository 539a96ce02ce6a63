// SPDX-License-Identifier: Apache-2.0
//
// forwarding_engine.h: engines for tests that pass all calls on to another engine.

#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "store/engine/engine.h"

namespace store {

// Tests override single functions.
class ForwardingEngine : public Engine {
 public:
  explicit ForwardingEngine(std::unique_ptr<Engine> engine) : engine_(std::move(engine)) {}

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override {
    return engine_->Get(family, key, on_value);
  }
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
    return engine_->NewCursor(family, upper_bound);
  }
  void Write(std::span<const WriteOperation> operations) override { engine_->Write(operations); }
  std::shared_ptr<const Reader> NewView() const override { return engine_->NewView(); }
  void Flush() override { engine_->Flush(); }
  absl::Status damage() const override { return engine_->damage(); }
  absl::Status CheckFiles() const override { return engine_->CheckFiles(); }
  absl::StatusOr<Scrubbed> ScrubStep(uint64_t bytes_max) override {
    return engine_->ScrubStep(bytes_max);
  }
  void Retire() override { engine_->Retire(); }
  absl::StatusOr<bool> GetPersisted(Family family, std::string_view key,
                                    OnValue on_value) const override {
    return engine_->GetPersisted(family, key, on_value);
  }
  void DropKeysBelow(Family family, std::string_view bound) override {
    engine_->DropKeysBelow(family, bound);
  }
  void DropValuesBelow(Family family, std::string_view bound) override {
    engine_->DropValuesBelow(family, bound);
  }
  absl::StatusOr<std::vector<Extent>> Extents(Family family) const override {
    return engine_->Extents(family);
  }
  absl::StatusOr<bool> Erase(Family family, std::span<const std::string> keys) override {
    return engine_->Erase(family, keys);
  }
  void Compact(Family family, uint64_t room_bytes) override {
    engine_->Compact(family, room_bytes);
  }
  bool Sweep(Family family, uint64_t live_bytes, uint64_t room_bytes) override {
    return engine_->Sweep(family, live_bytes, room_bytes);
  }
  bool TidyStep(uint64_t room_bytes) override { return engine_->TidyStep(room_bytes); }
  absl::Status Checkpoint(const std::string& to) override { return engine_->Checkpoint(to); }
  uint64_t PhysicalBytes() const override { return engine_->PhysicalBytes(); }
  uint64_t EstimateRecords(Family family) const override {
    return engine_->EstimateRecords(family);
  }
  uint64_t EstimateBytes(Family family, std::string_view begin,
                         std::string_view end) const override {
    return engine_->EstimateBytes(family, begin, end);
  }

 private:
  const std::unique_ptr<Engine> engine_;
};

// Calls a function before each read, also of a view. The function can do what another thread might
// do at this moment. `breaks` is asked at each move of a cursor whether the cursor meets damage.
class InterruptedEngine final : public ForwardingEngine {
 public:
  InterruptedEngine(std::unique_ptr<Engine> engine, std::function<void()> interrupt,
                    std::function<bool()> breaks = nullptr)
      : ForwardingEngine(std::move(engine)), faults_{std::move(interrupt), std::move(breaks)} {}

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override {
    faults_.interrupt();
    return ForwardingEngine::Get(family, key, on_value);
  }
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
    faults_.interrupt();
    return faults_.Wrap(ForwardingEngine::NewCursor(family, upper_bound));
  }
  std::shared_ptr<const Reader> NewView() const override {
    return std::make_shared<InterruptedView>(ForwardingEngine::NewView(), faults_);
  }

 private:
  class BreakingCursor final : public Cursor {
   public:
    BreakingCursor(std::unique_ptr<Cursor> cursor, std::function<bool()> breaks)
        : cursor_(std::move(cursor)), breaks_(std::move(breaks)) {}

    void Seek(std::string_view target) override {
      cursor_->Seek(target);
      is_broken_ = breaks_();
    }
    void Next() override {
      cursor_->Next();
      is_broken_ = breaks_();
    }
    bool Valid() const override { return !is_broken_ && cursor_->Valid(); }
    std::string_view key() const override { return cursor_->key(); }
    std::string_view value() const override { return cursor_->value(); }
    absl::Status status() const override {
      return is_broken_ ? absl::DataLossError("a block is damaged") : cursor_->status();
    }

   private:
    const std::unique_ptr<Cursor> cursor_;
    const std::function<bool()> breaks_;
    bool is_broken_ = false;
  };

  struct Faults {
    std::unique_ptr<Cursor> Wrap(std::unique_ptr<Cursor> cursor) const {
      if (!breaks) return cursor;
      return std::make_unique<BreakingCursor>(std::move(cursor), breaks);
    }

    std::function<void()> interrupt;
    std::function<bool()> breaks;
  };

  class InterruptedView final : public Reader {
   public:
    InterruptedView(std::shared_ptr<const Reader> view, Faults faults)
        : view_(std::move(view)), faults_(std::move(faults)) {}

    absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override {
      faults_.interrupt();
      return view_->Get(family, key, on_value);
    }
    std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
      faults_.interrupt();
      return faults_.Wrap(view_->NewCursor(family, upper_bound));
    }

   private:
    const std::shared_ptr<const Reader> view_;
    const Faults faults_;
  };

  const Faults faults_;
};

}  // namespace store
