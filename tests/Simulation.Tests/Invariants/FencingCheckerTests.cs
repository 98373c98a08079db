using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Plans;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

[Trait("Size", "Medium")]
public sealed class FencingCheckerTests
{
    private const long DateMs = 1_800_000_000_000, DayMs = 86_400_000;

    [Fact]
    public void A_new_lineage_must_begin_with_a_higher_token()
    {
        Membership members = new Stage().Raft(1).Membership.With(FeatureLevel.Seventh);
        var branches = new CommittedBranches(PlainPlan.Create(), new RunCoverage());
        branches.Add(branches.Current, LineageAt(index: 1, DateMs));

        new FencingChecker().Check(LineageAt(index: 2, DateMs + DayMs), branches.Current, branches.All);
        AssertViolation("LOCK", "has the fencing token", () => branches.Add(branches.Current, LineageAt(index: 2, DateMs - DayMs)));

        Entry LineageAt(long index, long dateMs)
        {
            ulong branch = FencingTokens.NextBranch(previous: 0, lastIndex: 0, lastDateMs: 0, dateMs, random: 1);
            byte[] payload = MembershipFormat.Write(members.With(new HistoryId(0, 1, branch), members.Losses));
            return new Entry(new LogPosition(1, index), EntryKind.Membership, payload, new EntryStamp(TimeSpan.Zero, FeatureLevel.Seventh));
        }
    }
}
