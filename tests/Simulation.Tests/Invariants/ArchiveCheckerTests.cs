using DEngine.Core.Archive;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Archives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Archive;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class ArchiveCheckerTests
{
    private const string Writes = "wait 200ms; c0 put x 1; until c0 ok; wait 200ms; c0 put x 2; until c0 ok; wait 200ms";

    private readonly Stage _stage = new(Writes, "forming yes; archive yes; archive-period 60s", election: "until somebody leads");

    private MemoryArchive Files => _stage.World.Archive!.Files;

    private ArchiveChecker Checker => _stage.World.Archive!.Checker;

    private ArchiveRestoreChecker ArchiveRestores => new(_stage.World, _stage.Plan, _stage.World.Archive!);

    private ArchiveFile LastRun => Files.Files.Last(file => file.Kind == ArchiveFileKind.Run);

    [Fact]
    public void An_intact_archive_passes_with_every_point_restored()
    {
        Assert.Null(_stage.Pending((_, _) => ArchiveRestores.FindLag()));
        ArchiveRestores.CheckLatest();
        ArchiveRestores.CheckAll();
        Assert.InRange(_stage.World.Contents[Quantity.RestoredPoints], 3, _stage.World.States.LastIndex);
    }

    [Fact]
    public void The_last_restore_point_must_not_be_deleted()
    {
        Files.Delete([LastRun.Name]);
        AssertViolation("ARC", "was the last that could be restored", Checker.OnChanged);
    }

    [Fact]
    public void A_restore_point_within_the_retention_period_must_not_be_deleted()
    {
        ArchiveFile first = Files.Files.First(file => file.Kind == ArchiveFileKind.Full);
        WriteEmpty(ArchiveFile.Full(first.History, LastRun.Last));
        Files.Delete([first.Name]);
        AssertViolation("ARC", "has been deleted at the age of", Checker.OnChanged);
    }

    [Fact]
    public void A_node_must_not_claim_more_than_the_archive_has()
    {
        _stage.Node(2).Archive!.Writer.Progress.RestorableIndex += 5;
        AssertViolation("ARC", "the archive has never been able to restore it", () => Checker.AfterPass(_stage[2]));
    }

    [Fact]
    public void A_request_for_the_end_of_a_lineage_must_find_its_last_revision()
    {
        // No cluster writes two folders with one ID, so the search prefers the folder with the later term.
        ArchiveFile last = LastRun;
        WriteEmpty(ArchiveFile.Full(last.History with { Branch = last.History.Branch + 1 }, last.Last with { Position = new LogPosition(99, 1) }));
        AssertViolation("", $"lineages have revision {last.Last.Index}", () =>
        {
            for (ulong seed = 1; seed <= 10; seed++) new UntidyArchiveChecker(Files, new DeterministicRandom(seed)).Check((_, _) => { });
        });
    }

    [Fact]
    public void A_leader_must_not_stop_before_the_archive_has_its_writes()
    {
        SimulatedNode leader = _stage.World.Nodes[_stage.World.LeaderOr(0)];
        var stop = new HostStop(leader.Node!, Ms(1000), lastRestorableIndex: () => 0);
        AssertViolation("STOP", "stops with the archive at 0", () => stop.Step(leader.Now));
    }

    [Fact]
    public void A_follower_forgets_the_archive_progress_of_an_abandoned_branch()
    {
        int follower = _stage[1].IsLeader ? 2 : 1;
        ArchiveProgress progress = _stage.Node(follower).Archive!.Writer.Progress;
        ArchiveTip reported = progress.Tip!.Value;
        (progress.Tip, progress.RestorableIndex) = (reported with { History = reported.History with { Branch = reported.History.Branch + 1 } }, 99);
        _stage[follower].OnPump();
        Assert.Equal(0, progress.RestorableIndex);
    }

    [Fact]
    public void An_archive_that_keeps_lagging_behind_an_idle_cluster_is_stuck()
    {
        int leader = _stage.World.LeaderOr(-1) + 1;
        _stage.Node(leader).Archive!.Writer.Progress.Tip = null;
        _stage[leader].Propose(1);
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(100));
        AssertViolation("LIVE", "the archive ends at revision", _stage.Pending((_, _) => ArchiveRestores.FindLag()));
    }

    [Fact]
    public void A_point_that_restores_to_the_wrong_state_is_detected_even_without_a_digest()
    {
        ArchiveFile file = LastRun;
        var run = ArchiveRun.Read(Files, file);
        Entry last = run.Entries[file.Last.Index];
        List<Entry> entries = [.. Enumerable.Range((int)file.FirstIndex, (int)(file.Last.Index - file.FirstIndex)).Select(index => run.Entries[index])];
        entries.Add(new Entry(last.Position, EntryKind.Noop, default, last.Stamp));
        Files.Copy!.Delete([file.Name]);
        ArchiveWork.Do(Files, new ArchiveJob.Run(file.History, run.Previous, entries, digest: 0));
        AssertViolation("ARC", "where the model has x = '2'", ArchiveRestores.CheckAll);
    }

    [Fact]
    public void A_gap_in_the_archive_needs_a_reason()
    {
        ArchiveFile[] runs = [.. Files.Files.Where(file => file.Kind == ArchiveFileKind.Run)];
        (ArchiveHistory history, ArchivePoint end) = (runs[^1].History, runs[^1].Last);
        WriteEmpty(ArchiveFile.Full(history, end));
        Files.Copy!.Delete([runs[^2].Name]);
        Checker.OnChanged();
        AssertViolation("ARC", "no node had a reason to drop them", Checker.CheckHoles);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void A_log_file_missing_from_a_listing_triggers_a_full_backup_only_if_it_was_written_before_the_listing(bool isWrittenMeanwhile, int backups)
    {
        ArchiveFile[] runs = [.. Files.Files.Where(file => file.Kind == ArchiveFileKind.Run)];
        var tip = new ArchiveTip(LastRun.History, isWrittenMeanwhile ? ArchiveRun.Read(Files, runs[^2]).Previous : LastRun.Last);
        int leader = _stage.World.LeaderOr(-1) + 1;
        var survey = new ArchiveJob.Survey(tip.History.Root, tip, LastRun.Last, TimeSpan.Zero) { Begun = (_stage.Node(leader).Raft.Term, default) };
        Files.Unlisted = [runs[^2]];
        ArchiveWork.Do(Files, survey);
        Files.Unlisted = [];
        _stage.Node(leader).Archive!.OnDone(survey, _stage[leader].Now);
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(500));
        Assert.Equal(backups, Files.Files.Count(file => file.Kind == ArchiveFileKind.Full));
    }

    private void WriteEmpty(ArchiveFile file)
    {
        using IArchiveUpload upload = Files.Create(file.Name);
        upload.Complete();
    }
}
