using DEngine.Storage.Tests.PropertyTests.Replay;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.PropertyTests;

/// <summary>Tests how startup reads logs that were written without the engine, or corrupted at random.</summary>
public sealed class ReplayPropertyTests
{
    [Fact]
    public void Each_corrupted_record_is_repaired_marked_or_truncated_as_documented() => Seeds.Check(200, SegmentProperty.Run);

    [Fact]
    public void A_forged_record_with_a_correct_checksum_is_never_accepted() => Seeds.Check(200, ForgedLogProperty.Run);

    [Fact]
    public void A_log_that_is_corrupted_between_startups_returns_only_its_own_entries() => Seeds.Check(200, LogIncarnationsProperty.Run);

    [Fact]
    public void The_readable_runs_of_entries_in_a_corrupted_log_agree_with_a_simple_model() => Seeds.Check(100, SparseLogProperty.Run);

    [Fact]
    public void Records_and_headers_have_the_documented_bytes() => Seeds.Check(100, FormatProperty.Run);
}
