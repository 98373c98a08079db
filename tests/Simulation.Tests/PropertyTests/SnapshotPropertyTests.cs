using DEngine.Simulation.Tests.PropertyTests.Snapshots;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>Tests snapshot files under random corruption.</summary>
public sealed class SnapshotPropertyTests
{
    [Fact]
    public void A_corrupted_snapshot_is_repaired_or_rejected_and_the_scrub_detects_it() => Seeds.Check(200, SnapshotFileProperty.Run);
}
