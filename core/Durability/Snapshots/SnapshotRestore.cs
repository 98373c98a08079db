using System.Buffers;
using System.ComponentModel;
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
/// Everything replicated, built aside from a snapshot's pieces while the node goes on with what it has; <see cref="Applier.Restore"/> puts it in place.
/// One thread at a time.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SnapshotRestore : IDisposable
{
    private readonly ArrayBufferWriter<byte> _access = new();
    private readonly ArrayBufferWriter<byte> _times = new();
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

    /// <summary>Known once the digest has been read.</summary>
    internal AccessState Access { get; private set; } = AccessState.Blank;

    /// <summary>Known once the digest has been read; null: the snapshot has none.</summary>
    internal Timeline? Timeline { get; private set; }

    /// <summary>Digest of the state as read so far; 0: the state machine has none.</summary>
    public ulong StateDigest => State.StateDigest;

    /// <summary>The members at the snapshot's end; null: it does not name them (a backup that a new cluster begins with).</summary>
    public Membership? Membership { get; private set; }

    /// <summary>See <see cref="SnapshotSection.ArchivedMembers"/>; null: the snapshot is of no archive.</summary>
    internal Membership? ArchivedMembers { get; private set; }

    /// <summary>See <see cref="SnapshotSection.Origin"/>; none: the snapshot does not say.</summary>
    internal HistoryId Origin { get; private set; }

    /// <summary>The checkpoint that the storage has written in place of a received snapshot; none: it keeps the snapshot as it came.</summary>
    internal SnapshotId KeptAs { get; set; }

    /// <summary>The disk has become full while a received snapshot was read, and its bytes are gone.</summary>
    internal bool HasLackedSpace { get; set; }

    /// <summary>The feature level in the header of the snapshot that a node starts with. A backup has no <see cref="Membership"/> to say it.</summary>
    internal FeatureLevel BackupLevel { get; set; }

    /// <summary>What the snapshot says of itself; it has been compared with what was read.</summary>
    /// <exception cref="InvalidDataException">Nothing: the snapshot is not whole, or an earlier version wrote it.</exception>
    internal SnapshotDigest Digest =>
        _digest ?? throw new InvalidDataException("The snapshot has no digest: a different version of DEngine wrote it. Run that version.");

    /// <summary>The snapshot is a witness's: it has a position and members, and no state.</summary>
    public bool LacksData { get; private set; }

    /// <summary>A witness's snapshot is of no use here (W1).</summary>
    internal bool NeedsData { get; set; }

    /// <summary>Reads the pages that a checkpoint names; null: a checkpoint is of no use here, as in a transfer or a backup.</summary>
    internal IPageReading? Pages { get; set; }

    /// <summary>Told before each piece how many bytes have been read, on the thread that reads.</summary>
    internal Action<long>? OnProgress { get; set; }

    /// <summary>It names pages of the node that wrote it.</summary>
    internal bool IsCheckpoint => !Ages.IsEmpty;

    /// <summary>See <see cref="SnapshotSection.Ages"/>.</summary>
    internal ReadOnlyMemory<byte> Ages { get; private set; }

    /// <summary>Why the snapshot is of no use here; null: nothing is known against it.</summary>
    public string? Problem { get; private set; }

    /// <summary>What was read is of no use.</summary>
    public void Refuse(string problem) => Problem = problem;

    /// <summary>Takes in the next piece, in the order in which <see cref="SnapshotCapture.WriteNext"/> gave them.</summary>
    /// <exception cref="InvalidDataException">The piece is none of a snapshot's: its checksum was right, so another version wrote it.</exception>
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
        _digest = digest;
    }

    /// <summary>Lets go of what was not put in place.</summary>
    public void Dispose() => State.Dispose();
}
