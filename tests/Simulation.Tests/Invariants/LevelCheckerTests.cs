using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class LevelCheckerTests
{
    private static readonly FeatureLevel Previous = FeatureLevel.Sixth;
    private static readonly FeatureLevel Newest = FeatureLevel.Newest;

    [Fact]
    public void An_entry_must_have_the_feature_level_in_effect()
    {
        Append(Old(), Previous);
        AssertViolation("LVL", "after an entry of level 0.8", () => Append(Old(), Newest));
        AssertViolation("LVL", "after an entry of level 0.9", () => Append(Upgraded(), Previous));
    }

    [Fact]
    public void The_level_rises_only_to_what_all_members_run_and_never_falls()
    {
        Append(Old(), Newest, namesMembers: true);
        AssertViolation("LVL", "have level 0.8 in common", () => Append(new Stage(settings: "old-nodes 1"), Newest, namesMembers: true));
        AssertViolation("LVL", "after an entry of level 0.9", () => Append(Upgraded(), Previous, namesMembers: true));
    }

    [Fact]
    public void A_node_of_an_old_release_holds_no_entry_of_a_newer_level()
    {
        Stage stage = Upgraded();
        stage.World.Levels.CheckEnd(N2, new LogPosition(1, 1), Previous);
        AssertViolation("LVL", "its log goes up to", () => stage.World.Levels.CheckEnd(N2, stage.Raft(2).Log.Last, Previous));
    }

    [Fact]
    public void Snapshots_and_backups_must_record_their_feature_level()
    {
        Stage stage = Upgraded();
        Entry last = stage.Raft(1).Log[stage.Raft(1).Log.LastIndex];
        using SnapshotCapture capture = SnapshotCapture.WithoutData(last.Position, stage.Raft(1).Membership.With(Previous));
        AssertViolation("LVL", "writes a snapshot of level 0.8", () => stage.World.Levels.OnSaving(N1, capture));
        byte[] header = new byte[SnapshotFormat.HeaderBytes];
        SnapshotFormat.WriteHeader(header, last.Position, Previous);
        AssertViolation("LVL", "a backup declares", () => LevelChecker.CheckBackup(header, last));
    }

    [Fact]
    public void Only_an_old_release_may_be_rejected_as_outdated()
    {
        Stage stage = Upgraded();
        AssertViolation("LVL", "does not start", () => stage.World.Levels.OnStartRejected(stage[2], Newest.Refusal("The log")));
        AssertViolation("LVL", "which is incorrect", () => stage.World.Levels.OnOutdated(N1, new OutdatedProgram(N2, Previous, Newest), Previous));
    }

    private static Stage Old() => new(settings: "level 0.8");

    private static Stage Upgraded() => new("upgrade n1; wait 50ms", "level 0.8");

    private static void Append(Stage stage, FeatureLevel level, bool namesMembers = false)
    {
        byte[] payload = namesMembers ? MembershipFormat.Write(stage.Raft(1).Membership.With(level)) : [];
        var position = new LogPosition(1, stage.Raft(1).Log.LastIndex + 1);
        var entry = new Entry(position, namesMembers ? EntryKind.Membership : EntryKind.Noop, payload, new EntryStamp(TimeSpan.Zero, level));
        stage.World.Checker.OnAppended(stage.Node(1), BatchOf(entry));
        stage.World.Levels.OnAppended(N1, BatchOf(entry));
    }
}
