using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Core.StateMachine.Times;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Builds all replicated state from a snapshot's pieces, separately from the state that the node continues to use. <see cref="Applier.Restore"/> installs it.
/// Use it from one thread at a time.
/// </summary>
internal sealed class SnapshotRestore : IDisposable
{
    private readonly ArrayBufferWriter<byte> _access = new();
    private readonly ArrayBufferWriter<byte> _times = new();
    private readonly ArrayBufferWriter<byte> _jumps = new();
    private SnapshotDigest? _digest;
    private StateHash _sessionsHash;
    private long _readBytes;

    internal SnapshotRestore(SessionTable sessions, IStateRestore state)
    {
        Sessions = sessions;
        State = state;
    }

    internal SessionTable Sessions { get; }

    internal IStateRestore State { get; }

    /// <summary>The users and roles, which are available once the digest has been read.</summary>
    internal AccessState Access { get; private set; } = AccessState.Blank;

    /// <summary>The times of the store's revisions, which are available once the digest has been read, or null if the snapshot has none.</summary>
    internal Timeline? Timeline { get; private set; }

    /// <summary>See <see cref="SnapshotSection.RevisionJumps"/>. The list is available once the digest has been read.</summary>
    internal RevisionJumps Jumps { get; private set; } = RevisionJumps.None;

    /// <summary>Gets the digest of the state that has been read so far, or 0 if the state machine keeps no digest.</summary>
    public ulong StateDigest => State.StateDigest;

    /// <summary>
    /// Gets the membership as of the snapshot's last entry, or null if the snapshot has none, as in a backup from which a new cluster starts.
    /// </summary>
    public Membership? Membership { get; private set; }

    /// <summary>See <see cref="SnapshotSection.ArchivedMembers"/>. It is null if the snapshot does not belong to an archive.</summary>
    internal Membership? ArchivedMembers { get; private set; }

    /// <summary>See <see cref="SnapshotSection.Origin"/>. It is the default value if the snapshot has no such section.</summary>
    internal HistoryId Origin { get; private set; }

    /// <summary>
    /// The checkpoint that the storage has written in place of a received snapshot, or the default value if it keeps the snapshot as it was received.
    /// </summary>
    internal SnapshotId KeptAs { get; set; }

    /// <summary>Whether the disk became full while a received snapshot was being read, and the snapshot's bytes were discarded.</summary>
    internal bool HasLackedSpace { get; set; }

    /// <summary>
    /// The feature level in the header of the snapshot that a node starts with. It is needed for a backup, which has no <see cref="Membership"/> to supply the
    /// level.
    /// </summary>
    internal FeatureLevel BackupLevel { get; set; }

    /// <summary>The snapshot's digests, which have been verified against the data that was read.</summary>
    /// <exception cref="InvalidDataException">There is no digest, because the snapshot is incomplete or an earlier version wrote it.</exception>
    internal SnapshotDigest Digest =>
        _digest ?? throw new InvalidDataException("The snapshot has no digest: a different version of DEngine wrote it. Run that version.");

    /// <summary>Gets whether the snapshot is for a witness, and so has a position and members but no state.</summary>
    public bool LacksData { get; private set; }

    /// <summary>Whether a witness's snapshot must be rejected (W1).</summary>
    internal bool NeedsData { get; set; }

    /// <summary>Reads the pages that a checkpoint references. If null, as in a transfer or a backup, a checkpoint is rejected.</summary>
    internal IPageReading? Pages { get; set; }

    /// <summary>Called on the reading thread before each piece, with the number of bytes read so far.</summary>
    internal Action<long>? OnProgress { get; set; }

    /// <summary>Whether the snapshot references pages of the node that wrote it.</summary>
    internal bool IsCheckpoint => !Ages.IsEmpty;

    /// <summary>See <see cref="SnapshotSection.Ages"/>.</summary>
    internal ReadOnlyMemory<byte> Ages { get; private set; }

    /// <summary>Gets the reason why this node cannot use the snapshot, or null if none is known.</summary>
    public string? Problem { get; private set; }

    /// <summary>Records why this node cannot use the snapshot.</summary>
    public void Refuse(string problem) => Problem = problem;

    /// <summary>Reads the next piece, in the order in which <see cref="SnapshotCapture.WriteNext"/> wrote them.</summary>
    /// <exception cref="InvalidDataException">The piece is invalid. Its checksum was correct, so most likely a different version wrote it.</exception>
    public void Read(SnapshotSection section, ReadOnlySpan<byte> piece)
    {
        OnProgress?.Invoke(_readBytes);
        _readBytes += piece.Length;
        switch (section)
        {
            case SnapshotSection.Sessions:
                _sessionsHash.Add(piece);
                Sessions.ReadFrom(piece);
                break;
            case SnapshotSection.Access:
                _sessionsHash.Add(piece);
                _access.Write(piece);
                break;
            case SnapshotSection.Times:
                _sessionsHash.Add(piece);
                _times.Write(piece);
                break;
            case SnapshotSection.RevisionJumps:
                _sessionsHash.Add(piece);
                _jumps.Write(piece);
                break;
            case SnapshotSection.Pages or SnapshotSection.Ages when Pages is null:
                throw new InvalidDataException(
                    "This file is a checkpoint, not a full snapshot: the store's data is in separate page files in the node's data directory. "
                    + "Create a backup from the node's whole data directory: 'dengine snapshot save FILE --data-dir DIRECTORY'.");
            case SnapshotSection.Pages:
                Pages!.Add(piece);
                break;
            case SnapshotSection.Ages:
                Ages = piece.ToArray();
                break;
            case SnapshotSection.State when IsCheckpoint && piece.SequenceEqual(StoreCapture.PagesMark):
                Pages!.ReadInto(State);
                break;
            case SnapshotSection.State:
                State.Read(piece);
                break;
            case SnapshotSection.Omitted:
                LacksData = true;
                if (NeedsData) throw new InvalidDataException("The snapshot is for a witness (a voter that stores no data), but this node is not a witness.");
                break;
            case SnapshotSection.Digest:
                ReadDigest(piece);
                break;
            case SnapshotSection.Membership:
                Membership = MembershipFormat.TryRead(piece)
                    ?? throw new InvalidDataException(MembershipFormat.LevelOf(piece) is { IsNewer: true } level
                        ? level.Refusal("The snapshot")
                        : "The snapshot's member list cannot be read: a different version of DEngine wrote it. Run that version.");
                break;
            case SnapshotSection.ArchivedMembers:
                ArchivedMembers = MembershipFormat.TryRead(piece);
                break;
            case SnapshotSection.Origin:
                Origin = SnapshotOrigin.Read(piece);
                break;
            default:
                throw new InvalidDataException($"The snapshot contains a section of kind {(byte)section}, which this version of DEngine does not support.");
        }
    }

    private void ReadDigest(ReadOnlySpan<byte> piece)
    {
        if (!SnapshotDigest.TryRead(piece, out SnapshotDigest digest))
            throw new InvalidDataException("The snapshot's digest is not 32 or 40 bytes long: a different version of DEngine wrote it.");
        if (digest.State != State.StateDigest && !LacksData)
        {
            throw new InvalidDataException(
                $"Snapshot state digest mismatch: the snapshot records {digest.State:x16}, but its state hashes to {State.StateDigest:x16}. "
                + "The node that wrote it had corrupted memory. Take that node out of service, and use an older snapshot or a backup.");
        }

        if (digest.Sessions != _sessionsHash.Value())
        {
            throw new InvalidDataException(
                $"Snapshot session digest mismatch: the snapshot records {digest.Sessions:x16}, but its sessions hash to {_sessionsHash.Value():x16}. "
                + "The snapshot is corrupted. Use an older snapshot or a backup.");
        }

        Access = AccessSection.Read(_access.WrittenMemory, Sessions);
        Timeline = Timeline.Read(_times.WrittenMemory);
        Jumps = RevisionJumps.Read(_jumps.WrittenSpan);
        _digest = digest;
    }

    /// <summary>Releases the state if it was not installed.</summary>
    public void Dispose() => State.Dispose();
}
