using System.Buffers;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Named;

/// <content>
/// Snapshots. A snapshot contains the store's pieces unchanged, then the registry (from feature level 0.2), and then a part for each state machine in use.
/// </content>
internal sealed partial class StateMachineSet
{
    /// <summary>Where images are stored. The node or tool that owns the set assigns it before the first capture.</summary>
    internal ImageSpace Images { get; set; }

    /// <inheritdoc/>
    public IStateCapture Capture() => ICapturesForPurpose.Capture(this, new CapturePurpose.Backup());

    IStateCapture ICapturesForPurpose.CaptureFor(CapturePurpose purpose)
    {
        List<IStateCapture> parts = _store is null ? [] : [ICapturesForPurpose.Capture(_store, purpose)];
        if (!IsIsolating)
        {
            foreach (NamedStateMachine named in _named) named.Durable?.ReleaseReceipts();
            parts.AddRange(_named.Where(named => named.IsInSnapshots).Select(named => new FirstLevelCapture(named.Prefix, named.Capture())));
        }
        else if (!Registry.IsBlank)
        {
            parts.Add(new ListCapture([Fields.Write(SetPieces.Registry, Registry.Write)]));
            if (IsStopping && purpose.IsOwnSave && AbandonedTerm is { } term)
                parts.Add(new ListCapture([Fields.Write(SetPieces.AbandonedTerm, writer => writer.Write(term))]));
            parts.AddRange(_replicas.Where(replica => replica.Record.IsUsed).Select(replica => replica.Capture(purpose)));
        }

        return new SetCapture(parts);
    }

    /// <inheritdoc/>
    public IStateRestore BeginRestore() => new SetRestore(this);

    /// <inheritdoc/>
    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var built = (SetRestore)restore;
        built.EndPart();
        _store?.Restore(built.Store!, appliedIndex);
        (Registry, IsIsolating, PublishedIndex, NeedsAttention) = (built.Registry ?? new MachineRegistry(), built.Registry is not null, appliedIndex, true);
        (_level, AbandonedTerm, _restoredIndex) = (default, built.AbandonedTerm, appliedIndex);
        Changes++;
        foreach (string name in built.Parts.Keys) Registry.RecordOf(name).IsUsed = true;
        foreach (string name in Registry.Records.Keys) _ = ReplicaOf(name);
        foreach (Replica replica in _replicas)
        {
            replica.Record = Registry.RecordOf(replica.Name);
            replica.Restore(built.Parts.GetValueOrDefault(replica.Name), appliedIndex);
        }
    }

    /// <summary>
    /// Prepares a capture in a tool that has no event loop. It halts the state machines that cannot be saved, and makes all halted ones read their last good
    /// states.
    /// </summary>
    /// <param name="storage">The storage with the snapshot that the set was restored from.</param>
    /// <param name="snapshot">The snapshot that the set was restored from.</param>
    /// <param name="discardsUnusable">
    /// Whether a durable state machine skips the commands that halt it, and is saved with its initial state if its state still cannot be read.
    /// </param>
    /// <returns>The warnings about durable state machines that have skipped commands, or whose files could not be verified or read.</returns>
    /// <exception cref="IOException">The state of a durable state machine cannot be read.</exception>
    internal List<string> PrepareCapture(IImageFileProvider storage, SnapshotId snapshot, bool discardsUnusable = false)
    {
        Images = new ImageSpace(storage.ImageFiles);

        // A catch-up has no copy of the state that it has continued from, and a backup needs one.
        foreach (Replica replica in _replicas.Where(replica => replica.Steps is not null)) replica.Rebuild();
        string?[] warnings = [.. _replicas.Select(replica => OfflineReplica.Recover(replica, snapshot, isSalvage: discardsUnusable))];
        foreach (Replica replica in _replicas.Where(replica => IsIsolating && replica is { IsRunning: true, Record.IsUsed: true })) replica.TrySave();
        foreach (Replica replica in _replicas.Where(replica => replica is { IsRunning: false, LastGoodState: null, Record.IsUsed: true }))
        {
            using MachineJob? job = replica.BeginJob(snapshot);
            job?.Finish();
            if (job is not null) replica.OnJobDone(job);
        }

        for (int i = 0; discardsUnusable && i < _replicas.Length; i++) warnings[i] = OfflineReplica.DiscardIfUnusable(_replicas[i]) ?? warnings[i];
        Array.ForEach(_replicas, OfflineReplica.ThrowIfStateIsMissing);
        return [.. warnings.OfType<string>()];
    }

    /// <inheritdoc cref="Replica.EndArchive"/>
    internal void EndArchive() => Array.ForEach(_replicas, static replica => replica.EndArchive());

    private sealed class SetCapture(List<IStateCapture> parts) : IStateCapture, IReadsAhead
    {
        private int _current;

        public bool ReadAhead() => parts.Exists(static part => part is IReadsAhead ahead && ahead.ReadAhead());

        public bool WriteNext(IBufferWriter<byte> output)
        {
            while (_current < parts.Count && !parts[_current].WriteNext(output)) _current++;
            return _current < parts.Count;
        }

        public void Dispose() => parts.ForEach(part => part.Dispose());
    }

    /// <summary>
    /// Captures a state machine's part below feature level 0.2: one piece with only its name, and then its pieces, each prefixed with its name.
    /// </summary>
    private sealed class FirstLevelCapture(byte[] prefix, IStateCapture state) : IStateCapture
    {
        private readonly ArrayBufferWriter<byte> _piece = new();
        private bool _hasBegun;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            _piece.ResetWrittenCount();
            if (_hasBegun && !state.WriteNext(_piece)) return false;
            output.Write(prefix);
            output.Write(_piece.WrittenSpan);
            return _hasBegun = true;
        }

        public void Dispose() => state.Dispose();
    }

    /// <summary>Restores a set. It runs concurrently with the event loop, so it reads only what the set was constructed with.</summary>
    private sealed class SetRestore(StateMachineSet set) : IStateRestore
    {
        private PartRestore? _current;

        public IStateRestore? Store { get; } = set._store?.BeginRestore();

        public MachineRegistry? Registry { get; private set; }

        public long? AbandonedTerm { get; private set; }

        public SortedDictionary<string, PartRestore> Parts { get; } = new(StringComparer.Ordinal);

        public ulong StateDigest => Registry is not null ? Store?.StateDigest ?? 0
            : Parts.Values.Aggregate(Store?.StateDigest ?? 0, (sum, part) => sum + (part.State?.StateDigest ?? 0));

        public void Read(ReadOnlySpan<byte> piece)
        {
            if (MachineName.Of(piece) is not { } name) (Store ?? throw Missing("A snapshot holds", piece)).Read(piece);
            else if (piece.StartsWith(SetPieces.Registry)) Registry = Fields.Read(piece[SetPieces.Registry.Length..], MachineRegistry.Read);
            else if (piece.StartsWith(SetPieces.AbandonedTerm))
                AbandonedTerm = Fields.Read(piece[SetPieces.AbandonedTerm.Length..], static reader => reader.ReadInt64());
            else if (Parts.TryGetValue(name, out PartRestore? part)) part.Read(piece[NamePrefix.LengthOf(name)..]);
            else if (Registry is null || !piece.StartsWith(SetPieces.Steps)) BeginPart(name, piece);
        }

        public void EndPart() => _current?.End();

        public void Dispose()
        {
            Store?.Dispose();
            foreach (PartRestore part in Parts.Values) part.Dispose();
        }

        private void BeginPart(string name, ReadOnlySpan<byte> piece)
        {
            EndPart();
            NamedStateMachine? code = Array.Find(set._named, named => named.Name == name);
            if (Registry is null ? code is null : !NamePrefix.IsValid(name)) throw Missing("A snapshot holds", piece);
            (ImageHeader header, bool hasSteps) = Registry is null ? default : SetPieces.ReadHeader(piece[NamePrefix.LengthOf(name)..]);
            Parts[name] = _current = new PartRestore(code, header, hasSteps, isIsolated: Registry is not null);
            _current.Begin();
        }
    }
}
