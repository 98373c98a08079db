using System.Buffers;
using DEngine.Core.Replication;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Backups;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Archive;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Archives;

/// <summary>
/// Checks at the end of a run that the archive is complete, and that every restore point that it lists, or has ever listed, restores to the model's state (B2,
/// B5). A history is the archive folder of one continuous log, and a span is a range of consecutive restore points in one history.
/// </summary>
internal sealed class ArchiveRestoreChecker(SimulatedWorld world, RunPlan plan, SimulatedArchive archive)
{
    private const int TimesPerSpan = 4;
    private const double UntidyShare = 0.5;

    private static readonly NodeId Tool = new(1);

    private DeterministicRandom _random = new RandomStreams(plan.Seed).Of(Concern.Archive, 4);

    public static ArchiveRestoreChecker? Of(SimulatedWorld world, RunPlan plan) => world.Archive is { } archive ? new(world, plan, archive) : null;

    /// <summary>Finds an entry that the archive lacks, or a node that does not report that it has all of them.</summary>
    public string? FindLag() => DescribeLag() is { } lag ? $"LIVE {lag}" : null;

    /// <summary>Checks the latest restore point of an archive that has caught up.</summary>
    public void CheckLatest()
    {
        // A node with an incorrect state may have been the leader, and there is no guarantee for what it wrote.
        if (!IsArchivingEnabled || world.Divergence.WrongCount > 0 || archive.Checker.LastRestorableIndex() < world.States.LastIndex) return;
        archive.Checker.CheckHoles();
        CheckWithContext("the last point", CheckLastPointAsOperator);
        archive.Files.RemoveCorruptedFiles();
        CheckWithContext("the last point", CheckLastCommands);
    }

    public void CheckAll()
    {
        if (world.Divergence.WrongCount > 0) return;
        archive.Files.RemoveCorruptedFiles();
        var listed = ArchiveCatalog.Read(archive.Files);
        var ever = ArchiveCatalog.Read(archive.Files.Copy!);
        foreach (ArchiveSpan span in ever.Spans) CheckWithContext($"the span from {span.First.Position}", () => CheckSpan(archive.Files.Copy!, span));
        foreach (ArchiveSpan span in listed.Spans) CheckWithContext($"a time of the span from {span.First.Position}", () => CheckTimes(listed, span));
        if (listed.Spans.Count == 0) return;
        ArchiveSpan chosen = listed.Spans[(int)_random.Next(listed.Spans.Count)];
        CheckRestore(listed, chosen);
        CheckWithContext($"the span from {chosen.First.Position} with corrupted files", () => CheckCorruptedReads(chosen));
        if (!_random.Chance(UntidyShare)) return;
        var untidy = new UntidyArchiveChecker(archive.Files.Copy!, new DeterministicRandom(_random.NextUInt64()));
        CheckWithContext("an archive with lost and foreign files", () => untidy.Check(CheckSpan));
    }

    private bool IsArchivingEnabled => world.Checker.CommittedMembership?.Level >= FeatureLevel.Fourth;

    private static void CheckWithContext(string what, Action check)
    {
        try
        {
            check();
        }
        catch (Exception wrong) when (wrong is ViolationException or InvalidDataException or RestorePointException)
        {
            throw new ViolationException($"ARC in a restore of {what}: {wrong.Message}", wrong.InnerException);
        }
    }

    /// <summary>
    /// Checks the last restore point as an operator would. A corrupted file may block the restore only if the error names that file, so that it can be moved
    /// out of the archive.
    /// </summary>
    private void CheckLastPointAsOperator()
    {
        try
        {
            CheckLastPoint();
        }
        catch (InvalidDataException rejection) when (archive.Files.RemoveCorruptedFiles(rejection.Message))
        {
            CheckLastPointAsOperator();
        }
    }

    /// <summary>Returns the date of each entry of a branch in milliseconds, indexed by log index.</summary>
    private static long[] DatesOf(CommittedStates branch)
    {
        (long[] dates, RecordedDate? date, TimeSpan time) = (new long[branch.LastIndex + 1], null, TimeSpan.Zero);
        for (long index = 1; index <= branch.LastIndex; index++)
        {
            Entry entry = branch.EntryAt(index);
            (date, time) = (RecordedDate.FromEntry(entry) ?? date, entry.Stamp.Time > time ? entry.Stamp.Time : time);
            dates[index] = date?.DateMsAt(time) ?? 0;
        }

        return dates;
    }

    private static Replica? ReplicaIn(IStateMachine machine) => (machine as IMachineSetHolder)?.Set.Find(MachineDefinition.Name);

    private static FoundPoint? TryFind(PointFinder finder, RestorePoint point)
    {
        try
        {
            return finder.Find(point);
        }
        catch (RestorePointException)
        {
            return null;
        }
    }

    private string? DescribeLag()
    {
        if (!IsArchivingEnabled) return null;
        if (world.LeaderOr(-1) is not (>= 0 and var leader)) return "no node leads and writes the archive";
        if (world.Nodes[leader].Node!.DoubtIndex > 0) return null;
        long last = archive.Checker.LastRestorableIndex();
        if (last < world.States.LastIndex) return $"the archive ends at revision {last} of {world.States.LastIndex}";
        if (world.Nodes[leader].Node!.Archive!.Writer.Progress.Tip?.Point.Index < last)
            return $"the archived log files do not reach the backup of revision {last}";
        if (world.Nodes[leader].Node!.Archive!.Writer.IsFullDue) return "a full backup is due";
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || node.IsWitness || world.Network.IsCut(leader, node.Position) || node.Node?.Archive is not { } manager) continue;
            if (archive.HasJobOf(node) || manager.Age > TimeSpan.Zero || manager.RestorableIndex < last)
                return $"the archive has all {last} revisions, but {node.Id} reports revision {manager.RestorableIndex} and the age "
                    + $"{manager.Age.TotalSeconds:F3} s";
        }

        return null;
    }

    /// <summary>
    /// Checks that the default restore point is the cluster's last revision. Dates help to determine which history is the latest, so incorrect clocks may leave
    /// that choice to the operator. They must never cause a wrong result.
    /// </summary>
    private void CheckLastPoint()
    {
        var catalog = ArchiveCatalog.Read(archive.Files);
        var finder = new PointFinder(archive.Files, catalog);

        // A leader that missed the start of a new history continues the previous one, which a restore cannot distinguish from a copy of the cluster.
        bool mayAsk = world.WallClocks.WrongCount > 0 || world.HasClockFault || LineageOverlap.In(catalog) is not null;
        FoundPoint? found = mayAsk ? TryFind(finder, new RestorePoint()) : finder.Find(new RestorePoint());
        if (found is { } point && (point.Index != world.States.LastIndex || !world.States.Contains(point.Span.Last.Position)))
            throw new ViolationException($"the point found is {point}, but the cluster is at {world.States.Last}");
    }

    /// <summary>
    /// Checks that restoring the last point does not replay a version upgrade, a skip or an adoption, because later application code need not reproduce what
    /// came before such a step (B6).
    /// </summary>
    private void CheckLastCommands()
    {
        if (world.Machine is not { } machineChecker
            || world.Nodes[world.LeaderOr(-1)].Node!.Machines?.Set.Find(MachineDefinition.Name) is not { IsRunning: true }) return;
        ArchiveSpan span = ArchiveCatalog.Read(archive.Files).Spans.Where(span => world.States.Contains(span.Last.Position))
            .MaxBy(static span => (span.Last.Index, span.Fulls[^1].Last.Index))!;
        IStateMachine machine = WatchedMachine.WithoutCode(new OnceOnlyStore(Tool, plan.TreeFill), machineChecker);
        using var scratch = new SimulatedDisk();
        using var replay = new ArchiveReplay(archive.Files, span, machine, scratch, plan.Node.Sessions);
        replay.Load(span.Fulls[^1]);
        replay.ApplyThrough(span.Last.Index);
        foreach (MachineStep step in ReplicaIn(machine)?.TakeJournal() ?? [])
        {
            if (step.Kind is StepKind.Version or StepKind.Skip or StepKind.Adopt)
                throw new ViolationException($"no full backup follows the step {step.Kind} at entry {step.Index}");
        }
    }

    /// <summary>
    /// Loads each full backup of a span, and replays every restore point starting from the first backup, comparing each state with the model.
    /// </summary>
    private void CheckSpan(IArchive files, ArchiveSpan span)
    {
        CommittedStates branch = world.Branches.Of(span.Last.Position);
        foreach (ArchiveFile full in span.Fulls)
        {
            var store = new OnceOnlyStore(Tool, plan.TreeFill);
            using var scratch = new SimulatedDisk();
            IStateMachine machine = WatchedMachine.Unwatched(store, world.Machine);
            using var replay = new ArchiveReplay(files, span, machine, scratch, plan.Node.Sessions) { Limits = plan.Node.Limits };
            replay.Load(full);
            for (long index = full.Last.Index, last = full == span.Fulls[0] ? span.Last.Index : index; index <= last; index++)
            {
                replay.ApplyThrough(index);
                if (!branch.Contains(replay.Applier.Applied))
                    throw new ViolationException($"{replay.Applier.Applied} is not on the same log branch as {span.Last.Position}");
                ReadConsistencyChecker.OnRestored(branch, Tool, store.Inner.View());
                ReadConsistencyChecker.CheckCounts(branch, Tool, replay.Applier.SessionCount, store.Inner.View());
                if (ReplicaIn(machine) is { IsRunning: true, Code: { } code }) world.Machine!.OnPublished(Tool, index, code.Machine);
                if (archive.Files.OnRead is null) world.Contents.Add(Quantity.RestoredPoints);
            }

            new QueryChecker(branch, "a replay").CheckFullState(store.Inner.Root);
        }
    }

    /// <summary>
    /// Replays a span while some reads return corrupted bytes or the contents of the previously read file. Every point must still match the model, until the
    /// replay fails with an error.
    /// </summary>
    private void CheckCorruptedReads(ArchiveSpan span)
    {
        (double share, byte[] before) = (2.0 / (span.Fulls.Count + span.Runs.Count), []);
        archive.Files.OnRead = bytes =>
        {
            (byte[] other, before) = (before, bytes);
            return !_random.Chance(share) ? bytes : _random.Chance(0.3) ? other : MemoryArchive.Garble(bytes, ref _random);
        };
        try
        {
            CheckSpan(archive.Files, span);
        }
        catch (InvalidDataException)
        {
            world.Contents.Add(Quantity.RefusedRestores);
        }
        finally
        {
            archive.Files.OnRead = null;
        }
    }

    /// <summary>
    /// Checks restores to random dates. A date selects the entry during which the recorded date passed through it or, failing that, permanently jumped over it.
    /// The restore must be rejected if the history lists no such entry, or more than one.
    /// </summary>
    private void CheckTimes(ArchiveCatalog catalog, ArchiveSpan span)
    {
        ArchiveSpan[] spans = [.. catalog.Spans.Where(other => other.History == span.History)];
        LogPosition last = spans.Max(static other => other.Last.Position);
        CommittedStates branch = world.Branches.Of(last);
        long[] dates = DatesOf(branch);
        for (int round = 0; round < TimesPerSpan; round++)
        {
            long atMs = dates[_random.Between(span.First.Index, span.Last.Index)] + _random.Between(0, 2) - 1;
            long[] meant =
            [
                .. Enumerable.Range(1, dates.Length - 2)
                    .Where(index =>
                        dates[index] <= atMs && atMs < dates[index + 1] && Array.Exists(spans, other => other.Contains(index) && other.Contains(index + 1))),
            ];
            long[] lived = Array.FindAll(
                meant, index => atMs - dates[index] < (branch.EntryAt(index + 1).Stamp.Time - branch.EntryAt(index).Stamp.Time).TotalMilliseconds);
            if (lived.Length > 0 || dates[last.Index] <= atMs) meant = lived;
#pragma warning disable RS0030 // The date comes from the log.
            var point = new RestorePoint { At = DateTimeOffset.FromUnixTimeMilliseconds(atMs), History = span.History.Folder };
#pragma warning restore RS0030
            long? found = TryFind(new PointFinder(archive.Files, catalog), point)?.Index;
            if (found != (meant is [var only] ? only : null))
            {
                throw new ViolationException(
                    $"the date {atMs} resolves to {(found is null ? "no revision" : $"revision {found}")}; the model has [{string.Join(", ", meant)}]");
            }
        }
    }

    /// <summary>
    /// Restores one random point all the way into a new cluster. If the run has an application state machine, the restore tool has its code half of the time.
    /// </summary>
    private void CheckRestore(ArchiveCatalog catalog, ArchiveSpan span)
    {
        // As with other backups, restored clusters are checked only in runs without application releases and halts.
        if (world.Machine is { MayHalt: true }) return;
        long index = _random.Between(span.First.Index, span.Last.Index);
        bool lacksCode = world.Machine is not null && _random.Chance(0.5);
        CheckWithContext($"revision {index}{(lacksCode ? " without the application's code" : "")}", () =>
        {
            FoundPoint found = new PointFinder(archive.Files, catalog).Find(new RestorePoint { Revision = index, History = span.History.Folder });
            var store = new OnceOnlyStore(Tool, plan.TreeFill);
            IStateMachine machine = lacksCode ? WatchedMachine.WithoutCode(store, world.Machine!) : WatchedMachine.Unwatched(store, world.Machine);
            var file = new ArrayBufferWriter<byte>();
            using var scratch = new SimulatedDisk();
            using var replay = new ArchiveReplay(archive.Files, found.Span, machine, scratch, plan.Node.Sessions);
            replay.Load(found.Span.FullFor(found.Index));
            replay.ApplyThrough(found.Index);
            replay.WriteBackup(bytes => file.Write(bytes.Span));
            replay.ConfirmRestOfRun();
            Entry[] entries = world.Checker.EntriesThrough(world.Branches.Of(span.Last.Position).PositionAt(index));
            world.Restores.CheckState(new Backup(Tool, file.WrittenSpan.ToArray(), entries), lacksReplies: lacksCode);
        });
    }
}
