using DEngine.Core.StateMachine.Times;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class TimelineCheckerTests
{
    [Fact]
    public void A_timeline_whose_revision_differs_from_the_store_is_detected()
    {
        var times = new TimelineRecorder();
        TimelineChecker agreeing = new(), differing = new();
        for (int index = 1; index <= 4; index++)
        {
            long dateMs = 1_800_000_000_000 + (2000 * index);
            var stamp = new EntryStamp(TimeSpan.FromSeconds(2 * index), FeatureLevel.Fourth);
            var entry = new Entry(new LogPosition(1, index), EntryKind.Noop, EntryDate.Append([], dateMs), stamp);
            times.OnApplied(index, revision: index, dateMs, dateMs);
            agreeing.OnCommitted(entry, revision: index);
            differing.OnCommitted(entry, revision: 1);
        }

        agreeing.Check(times.Current);
        Assert.StartsWith("TIME", Assert.Throws<ViolationException>(() => differing.Check(times.Current)).Message, StringComparison.Ordinal);
    }
}
