using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Storage.Pages;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Backups;

/// <summary>
/// Creates a backup from the newest snapshot in a data directory and the entire log after it. The last entries may not have been committed, and no other node
/// is left to say whether they were.
/// </summary>
/// <param name="copy">A copy of a stopped node's directory. It is modified, as it would be at startup.</param>
/// <param name="bootId">Identifies the current boot of the machine.</param>
internal sealed class DirectoryBackup(IDisk copy, long bootId)
{
    public const string RestoreAdvice = $"{OtherCopies} If neither is possible, {NodeRecovery.RestoreAdvice}";

    private const string OtherCopies = "Save the data directory of another node, or replace the file with an intact copy.";

    /// <summary>
    /// Opens a log that is not a write-ahead log, given the incarnation that it must know of and its <see cref="WriteAheadLogOptions.KeepEntry"/>. It is null
    /// for a write-ahead log.
    /// </summary>
    public Func<uint, Func<Entry, Entry>, ILogStorage>? OtherLog { get; init; }

    /// <summary>The directory that the log of <see cref="OtherLog"/> claims to belong to, or none if it does not record that.</summary>
    public NodeIdentity OwnerOfOtherLog { get; init; }

    /// <summary>
    /// Whether the machine has the directory's <see cref="IMachineNote"/>, a marker outside the directory that records a failed sync. The marker is not
    /// removed, because the node's next startup needs it.
    /// </summary>
    public bool HasMachineNote { get; init; }

    /// <summary>The log options that the node ran with.</summary>
    public WriteAheadLogOptions Log { get; init; } = new();

    /// <summary>The cluster's session options.</summary>
    public SessionOptions Sessions { get; init; } = new();

    /// <summary>The root user's password in the backup, or null to leave it unchanged.</summary>
    public PasswordHash? RootPassword { get; init; }

    /// <summary>
    /// The pages of the state machine's store, or null if the store has no pages. In that case, a checkpoint with any corrupted value is skipped in favor of an
    /// older snapshot.
    /// </summary>
    public DirectoryPages? Pages { get; init; }

    /// <summary>The failure of an earlier attempt with <see cref="Pages"/>. It is rethrown unless this attempt reaches at least the same index.</summary>
    public LostValueException? EarlierFailure { get; init; }

    /// <summary>The salvage operation, or null if the backup must contain every key or fail. Leaving keys out requires <see cref="Pages"/>.</summary>
    public Salvage? Salvage { get; init; }

    /// <param name="machine">An empty state machine.</param>
    /// <param name="receive">Receives the bytes of the backup in order. They are valid only during the call.</param>
    /// <returns>The reason why acknowledged entries may be missing, or an empty string if none are.</returns>
    /// <exception cref="LostValueException">The saved state or an entry needs a corrupted value.</exception>
    /// <exception cref="IOException">The directory holds no data, or cannot be read.</exception>
    public string Write(IStateMachine machine, Action<ReadOnlyMemory<byte>> receive) => Read(machine, holdsLog: false, (applier, level, _) =>
    {
        using SnapshotCapture capture = applier.Capture(level: level);
        var writer = new BackupWriter(capture);
        Salvage?.OnWriting();
        while (writer.Next() is { IsEmpty: false } bytes) receive(bytes);
    });

    /// <summary>Works like <see cref="Write"/>, but produces a checkpoint and its pages in the copy. Requires <see cref="Pages"/>.</summary>
    /// <returns>The result of <see cref="Write"/> and the names of the files, or null if the feature level does not allow a checkpoint.</returns>
    public (string Missing, string[] Files)? WriteCheckpoint(IStateMachine machine)
    {
        string[]? files = null;
        string missing = Read(machine, holdsLog: true, (applier, level, snapshots) =>
            files = EntryRules.Of(applier.Level).HasCheckpoints ? Pages!.WriteCheckpoint(applier, level, snapshots) : null);
        return files is null ? null : (missing, files);
    }

    /// <param name="machine">An empty state machine.</param>
    /// <param name="holdsLog">Whether the log's commands stay in memory, as at startup, and take no disk space.</param>
    /// <param name="save">Receives the state with everything that the copy holds, and its feature level.</param>
    private string Read(IStateMachine machine, bool holdsLog, Action<Applier, FeatureLevel, PagedSnapshots> save)
    {
        // Without a segment there is no log to open, and the snapshots are all that is left.
        if (!copy.List().Any(name => SegmentName.TryParse(name, out _) || SegmentName.TryParseTemporary(name, out _))) copy.Delete(HardStateFile.Name);
        using var hardStates = new HardStateFile(copy);
        hardStates.Read();
        bool isEndUnknown = OtherLog is null && !hardStates.Exists;
        if (HasMachineNote) new UnsyncedLossMarker(copy, machine: null).Write();
        IdentityRecord directory = DirectoryIdentity.Peek(copy);
        NodeIdentity owner = OtherLog is null ? WriteAheadLog.OwnerOf(copy) : OwnerOfOtherLog;
        bool isMixed = !owner.IsNone && !directory.Identity.IsNone && owner != directory.Identity;
        uint incarnationNumber = directory.InLog;
        using var payloads = new ScratchPayloads(copy);
        Func<Entry, Entry> keep = holdsLog ? static entry => entry : payloads.Keep;
        using ILogStorage log = OtherLog?.Invoke(incarnationNumber, keep)
            ?? new WriteAheadLog(copy, Log with { Owner = owner, IsForReading = true, BootId = bootId, LifeKnown = incarnationNumber, KeepEntry = keep });
        using PagedSnapshots snapshots = Pages?.CreateSnapshots() ?? PagedSnapshots.ForReading(copy);
        if (Salvage is { LeavesKeysOut: true } salvage) snapshots.CheckpointLoader = (name, snapshot, restore) => salvage.Load(copy, name, snapshot, restore);
        NodeRecovery found = NodeRecovery.Read(log, snapshots, machine, Sessions);
        Salvage?.OnRead(found);
        if (found.Log.LastIndex < EarlierFailure?.LastIndex) throw EarlierFailure;
        Applier applier = ApplyAll(found, payloads, machine);
        if (RootAccount.LacksEnablingEntry(directory.AuthRequirement, applier.Access.State, found.Members?.Losses ?? default))
            Append(applier, RootAccount.EnablingCommands);
        if (RootPassword is { } password) Append(applier, RootAccount.PasswordResetCommands(password));

        // In its first attempt, a salvage may have fallen back to an older checkpoint whose state machine files are gone. A later attempt may still save
        // that state machine, so only the later attempts discard one.
        bool discardsUnusable = Salvage is { LeavesKeysOut: true };
        List<string> warnings = (machine as IMachineSetHolder)?.Set.PrepareCapture(snapshots, found.Snapshot, discardsUnusable) ?? [];
        save(applier, applier.Level > found.Level ? applier.Level : found.Level, snapshots);
        string missing = found.Storage.Recovery switch
        {
            _ when Salvage is { OmitsLog: true } => "The log cannot be opened, so every write after the newest snapshot is left out",
            RecoveryReason.None => isEndUnknown ? "The log is missing, or the file hard-state, which says where it must end" : "",
            _ when found.Storage.Damage.Length > 0 => found.Storage.Damage,
            RecoveryReason.UnsyncedLost => "The node ran with MemFirst and did not stop cleanly, so the end of its log may not have reached the disk",
            RecoveryReason.Superseded => "The log is an older copy: the node has run since it was made",
            _ => "The node had found that it lacks entries which it has acknowledged, and has not got them back",
        };
        if (warnings.Count > 0) missing = string.Join(". ", missing.Length > 0 ? [missing.TrimEnd('.'), .. warnings] : warnings);
        string mixed = $"Files of two directories have been mixed: the log is of {owner}, and this one is {directory.Identity}. "
            + "What was saved may be of either, or of both.";
        return isMixed ? $"{mixed} {missing}".TrimEnd() : missing;
    }

    /// <summary>Applies changes to users as additional entries. The backup begins a new lineage, so no other node has entries at those indexes.</summary>
    private static void Append(Applier applier, IReadOnlyList<AccessCommand> commands)
    {
        var stamp = new EntryStamp(applier.Time, EntryRules.Of(applier.Level).HasAccessControl ? applier.Level : FeatureLevel.Second);
        foreach (AccessCommand command in commands)
            _ = applier.Apply(
                new Entry(applier.Applied with { Index = applier.AppliedIndex + 1 }, EntryKind.Command, RootAccount.PayloadOf(command), stamp), out _);
        applier.Publish();
    }

    private Applier ApplyAll(NodeRecovery found, ScratchPayloads payloads, IStateMachine machine)
    {
        Applier applier = new(machine, Sessions);
        if (found.Restore is { } restore) applier.Restore(restore, found.Snapshot.Last);
        try
        {
            while (applier.AppliedIndex < found.Log.LastIndex)
            {
                Entry entry = payloads.Load(found.Log[applier.AppliedIndex + 1]);
                if (Salvage is { LeavesKeysOut: true }) Salvage.Keys.Apply(applier, Pages!.Store.Engine, entry);
                else _ = applier.Apply(entry, out _);
                Pages?.WriteIfDue(applier);
            }

            applier.Publish();

            // Bytes of the backup cannot be taken back once they are written, so look for corruption while the caller can still start over.
            if (found.Restore is { IsCheckpoint: true }) Pages?.ReadAllValues();
        }
        catch (StorageDamagedException) when (Pages?.Store is { FirstLost: { } lost })
        {
            throw new LostValueException(lost.Damage, lost.Record.Key, found.Log.LastIndex);
        }

        if (applier.LacksData) throw new IOException(BackupRestore.WitnessMessage);
        return applier.AppliedIndex > 0 ? applier : throw new IOException(found.Storage.Damage.Length == 0
            ? "The data directory has no log entries, so there is nothing to save."
            : $"Nothing can be saved, because the first log entries cannot be read: {found.Storage.Damage}. Keep the directory. "
                + (Salvage is null
                    ? RestoreAdvice
                    : $"{OtherCopies} If neither is possible, restore from the archive or a backup with 'dengine snapshot restore'."));
    }
}
