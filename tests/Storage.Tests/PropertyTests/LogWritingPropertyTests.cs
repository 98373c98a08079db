using DEngine.Storage.Tests.PropertyTests.LogFiles;
using DEngine.Storage.Tests.PropertyTests.LogWriting;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.PropertyTests;

/// <summary>Tests logs that are written at random, on disks that fill up, fail and lose power.</summary>
public sealed class LogWritingPropertyTests
{
    [Fact]
    public void A_log_recovers_its_acknowledged_entries_after_any_faults() => Seeds.Check(300, LogLifecycleProperty.Run);

    [Fact]
    public void The_hard_state_file_is_read_as_documented_and_is_repaired() => Seeds.Check(200, VoteCopyProperty.Run);

    [Fact]
    public void The_log_in_memory_behaves_like_a_list() => Seeds.Check(100, MemoryLogProperty.Run);

    [Fact]
    public void Gaps_extents_and_addresses_of_a_log_agree_with_plain_lists() => Seeds.Check(200, LogBookkeepingProperty.Run);
}
