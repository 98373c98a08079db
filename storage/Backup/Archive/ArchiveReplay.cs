using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Backups;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Archive;

/// <summary>
/// Rebuilds the states of a span (an unbroken range of archived indexes) by loading a full backup and then applying the entries of the runs (the
/// archive's log files) in order. Wherever the archive has recorded a digest, the state must match it (B5). Not thread-safe, and every method blocks.
/// </summary>
/// <remarks>
/// Methods throw <see cref="InvalidDataException"/> for a file that is missing, truncated or corrupted, and for a state that differs from the cluster's.
/// </remarks>
internal sealed class ArchiveReplay : IDisposable
{
    /// <summary>The store prefetches the memory for this many entries, and publishes its state after applying them.</summary>
    private const int BatchEntries = 256;

    private readonly IArchive _archive;
    private readonly RunReader _reader;
    private readonly ArchiveSpan _span;
    private readonly IStateMachine _machine;

    /// <summary>Keeps the application's part of the backup, from which a state machine without code reads its last good state.</summary>
    private readonly SnapshotFiles _machineParts;
    private readonly Queue<ArchiveFile> _runs = new();
    private readonly Queue<ArchiveFile> _fulls = new();
    private SnapshotId _machinePartsId;
    private (ArchiveFile Listed, ArchiveRun Content)? _run;

    /// <summary>The last index at which the state is known to match the cluster's.</summary>
    private long _confirmedIndex;

    /// <param name="archive">The archive, which the caller still owns.</param>
    /// <param name="span">A span of that archive.</param>
    /// <param name="machine">An empty state machine, which the caller still owns.</param>
    /// <param name="scratch">An empty disk for temporary files.</param>
    /// <param name="sessions">The cluster's session options, or null for the defaults.</param>
    public ArchiveReplay(IArchive archive, ArchiveSpan span, IStateMachine machine, IDisk scratch, SessionOptions? sessions = null)
    {
        (_archive, _span, _machine) = (archive, span, machine);
        Applier = new Applier(machine, sessions ?? new SessionOptions());
        _machineParts = new SnapshotFiles(scratch);
        _reader = new RunReader(archive);
    }

    public Applier Applier { get; }

    public StepLimits Limits { get; init; }

    /// <summary>The pages of the state machine's store, or null if the store has no pages.</summary>
    public DirectoryPages? Pages { get; init; }

    /// <summary>Receives the number of bytes read from the archive since the previous call. It may throw to abort the replay.</summary>
    public Action<long>? OnRead { get; init; }

    /// <summary>Returns the number of bytes that must be read to get from one of a span's backups to a point.</summary>
    public static long BytesToRead(ArchiveSpan span, ArchiveFile full, long index) =>
        full.Bytes
            + (index == full.Last.Index ? 0 : span.Runs.Where(run => run.Last.Index > full.Last.Index && run.FirstIndex <= index).Sum(static run => run.Bytes));

    /// <summary>Loads one of the span's backups as the starting state. Call it once, before any other method.</summary>
    public void Load(ArchiveFile full)
    {
        SnapshotRestore restore = Applier.BeginRestore();
        try
        {
            _ = _machineParts.Open();
            _machineParts.BeginWrite(full.Last.Position, FeatureLevel.Fourth);
            Read(full, restore);
            _machinePartsId = _machineParts.FinishWrite();
        }
        catch
        {
            restore.Dispose();
            throw;
        }

        Applier.Restore(restore, full.Last.Position);

        // The effect of an entry about a state machine depends on the members. For example, a version upgrade goes to the lowest version that they have.
        (_machine as IMachineSetHolder)?.Set.OnMembers(restore.ArchivedMembers!);
        _confirmedIndex = full.Last.Index;
        foreach (ArchiveFile run in _span.Runs.Where(run => run.Last.Index > full.Last.Index)) _runs.Enqueue(run);
        foreach (ArchiveFile later in _span.Fulls.Where(later => later.Last.Index > full.Last.Index)) _fulls.Enqueue(later);
    }

    /// <summary>Applies the entries up to an index of the span, and publishes the state.</summary>
    /// <param name="index">The last index to apply. Nothing happens if the state has already reached it.</param>
    /// <param name="onApplied">Receives each entry after it has been applied, which may be before it is published.</param>
    public void ApplyThrough(long index, Action<Entry, ApplyStatus>? onApplied = null)
    {
        Invariant.Holds(index <= _span.Last.Index, "a replay ends within its span", index, _span.Last.Index);
        while (Applier.AppliedIndex < index)
        {
            if (!(_run?.Listed.Last.Index > Applier.AppliedIndex)) ReadNextRun();
            (ArchiveFile file, ArchiveRun run) = _run!.Value;
            long last = Math.Min(Math.Min(index, file.Last.Index), Applier.AppliedIndex + Limits.Of(StepLimit.ReplayedEntries, BatchEntries));
            if (_fulls.TryPeek(out ArchiveFile? full)) last = Math.Min(last, full.Last.Index);
            IStoreHolder.StoreIn(_machine)?.Prepare(run.Entries, Applier.AppliedIndex + 1, last);
            while (Applier.AppliedIndex < last)
            {
                ref readonly Entry entry = ref run.Entries[Applier.AppliedIndex + 1];
                ApplyStatus status = Applier.Apply(entry, out _);
                onApplied?.Invoke(entry, status);
            }

            Applier.Publish();
            Pages?.WriteIfDue(Applier);
            if (last == file.Last.Index) Confirm(file.Last, file);
            while (_fulls.TryPeek(out full) && full.Last.Index == last) Confirm(full.Last, _fulls.Dequeue());
        }
    }

    /// <summary>Makes each state machine that is halted, or whose code is not available here, read its last good state.</summary>
    public void ReloadMachines() => (_machine as IMachineSetHolder)?.Set.PrepareCapture(_machineParts, _machinePartsId);

    /// <summary>Writes the current state as a backup. The backup is valid only after <see cref="ConfirmRestOfRun"/> has succeeded.</summary>
    /// <param name="receive">Receives the bytes of the backup in order. They are valid only during the call.</param>
    public void WriteBackup(Action<ReadOnlyMemory<byte>> receive)
    {
        ReloadMachines();
        (_machine as IMachineSetHolder)?.Set.EndArchive();
        using SnapshotCapture capture = Applier.Capture(level: Applier.Level);
        var writer = new BackupWriter(capture);
        while (writer.Next() is { IsEmpty: false } bytes) receive(bytes);
    }

    /// <summary>
    /// Verifies the current state by applying the rest of the run. Only the end of a run has a digest, but digests form a chain, so a match there also confirms
    /// a point within the run.
    /// </summary>
    public void ConfirmRestOfRun()
    {
        if (_run is { Listed.Last: { Digest: not 0 } last } && _confirmedIndex < Applier.AppliedIndex) ApplyThrough(last.Index);
    }

    public void Dispose() => _machineParts.Dispose();

    private void Read(ArchiveFile full, SnapshotRestore restore)
    {
        var verifier = new SnapshotVerifier((in SnapshotChunkFound chunk, ReadOnlySpan<byte> piece) =>
        {
            if (!chunk.IsSound) throw ArchiveErrors.Of(_archive, full, $"the chunk at offset {chunk.Offset} differs from what was written");
            if (chunk.Section == SnapshotSection.End) return;
            restore.Read(chunk.Section, piece);
            if (chunk.Section == SnapshotSection.State && MachineName.Of(piece) is not null) _machineParts.Write(chunk.Section, piece);
        });
        using Stream source = ArchiveErrors.Open(_archive, full);
        byte[] buffer = new byte[64 << 10];
        for (int count; (count = source.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false)) > 0; OnRead?.Invoke(count))
        {
            if (verifier.Bytes == 0 && count >= SnapshotFormat.HeaderBytes) restore.BackupLevel = SnapshotFormat.LevelIn(buffer);
            verifier.Add(buffer.AsSpan(0, count));
        }

        verifier.Complete();
        if (!verifier.IsWhole) throw ArchiveErrors.Of(_archive, full, char.ToLowerInvariant(verifier.Damage[0][0]) + verifier.Damage[0][1..]);
        if (verifier.IsOld || verifier.Last != full.Last.Position || restore.ArchivedMembers is null || restore.Digest.Applied != full.Last.Digest)
            throw ArchiveErrors.Of(_archive, full, "its content does not match its file name");
    }

    private void ReadNextRun()
    {
        ArchiveFile file = _runs.Dequeue();
        ArchiveRun run = _reader.Read(file);
        OnRead?.Invoke(file.Bytes);
        _run = (file, run);
        if (!run.Entries.Contains(Applier.Applied)) throw Differs(file);
        if (run.Previous.Index == Applier.AppliedIndex) Confirm(run.Previous, file);
    }

    private void Confirm(in ArchivePoint point, ArchiveFile file)
    {
        if (point.Position != Applier.Applied || (point.Digest != 0 && point.Digest != Applier.Digest)) throw Differs(file);
        if (point.Digest != 0) _confirmedIndex = point.Index;
    }

    private InvalidDataException Differs(ArchiveFile file) => new(
        $"The replay of {_archive.Location} matches the cluster's state up to revision {_confirmedIndex}, but differs from {file.Name} at entry "
        + $"{Applier.AppliedIndex}. Either a copy of the cluster's data directories also wrote to this lineage, or the leader's state was incorrect. "
        + $"Restore --revision {_confirmedIndex}, or a point after the next full backup.");
}
