using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Migration;

/// <summary>Receives a piece of a snapshot in the current format. The piece is valid only during the call.</summary>
internal delegate void PieceWriter(SnapshotSection section, ReadOnlySpan<byte> piece);

/// <summary>
/// Converts the pieces of a snapshot of release 0.1.0-preview, and then the entries after it. The result depends only on replicated data, so nodes that migrate
/// independently, from snapshots at different indexes, have the same entry at every position.
/// </summary>
/// <remarks>
/// The sessions end, because no client of that release can connect to this one. A command that its session admitted becomes a command without a session, and
/// every other entry of a session becomes a no-op. So each change keeps its index, which is its revision.
/// </remarks>
internal sealed class OldContent
{
    private const int MembersHeaderBytes = 3;
    private const int MemberBytes = 13;

    /// <summary>
    /// The lineage of every migrated cluster. The old release had no lineage, and the nodes cannot agree on a random one before they communicate.
    /// </summary>
    private static readonly HistoryId History = new(0, Applier.MigratedBranch, Applier.MigratedBranch);

    private readonly OldSessions _sessions = new();
    private ulong _stateDigest;
    private ulong? _sessionsDigest;

    /// <summary>The newest membership so far, or null if there has been none.</summary>
    public Membership? Members { get; private set; }

    /// <summary>Whether the snapshot's last piece has been converted.</summary>
    public bool HasDigest { get; private set; }

    /// <exception cref="InvalidDataException">The old release cannot have written the piece.</exception>
    public void Translate(SnapshotSection section, ReadOnlySpan<byte> piece, PieceWriter write)
    {
        switch (section)
        {
            case SnapshotSection.Membership:
                write(section, TranslateMembers(piece));
                break;
            case SnapshotSection.Sessions:
                _sessions.Read(piece);
                break;
            case SnapshotSection.State:
                _sessionsDigest ??= WriteNoSessions(write);
                for (ReadOnlySpan<byte> rest = piece; !rest.IsEmpty;)
                    _stateDigest += RecordCodec.TryRead(ref rest, out KeyValueRecord? record)
                        ? record.Digest()
                        : throw new InvalidDataException("the snapshot does not contain a key-value store");
                write(section, piece);
                break;
            case SnapshotSection.Digest:
                _sessionsDigest ??= WriteNoSessions(write);
                var digest = new ArrayBufferWriter<byte>();
                new SnapshotDigest(Applied: 0, _stateDigest, _sessionsDigest.Value, TimeSpan.Zero).Write(digest);
                write(section, digest.WrittenSpan);
                HasDigest = true;
                break;
            default:
                throw new InvalidDataException($"the snapshot has a section of unknown type {(byte)section}");
        }
    }

    /// <param name="entry">The next entry, which follows the previous entry or the snapshot.</param>
    /// <exception cref="InvalidDataException">The old release cannot have written the entry.</exception>
    public Entry Translate(in Entry entry)
    {
        switch (entry.Kind)
        {
            case EntryKind.Membership:
                return new Entry(entry.Position, entry.Kind, TranslateMembers(entry.Payload.Span), new EntryStamp(TimeSpan.Zero, FeatureLevel.First));
            case EntryKind.Command when SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope) && _sessions.Admit(envelope):
                byte[] payload = new byte[envelope.Size];
                SessionEnvelope.WithoutSession(envelope.Command).Write(payload);
                return new Entry(entry.Position, entry.Kind, payload);
            case EntryKind.RegisterSession:
                _sessions.Register(entry.Index);
                break;
            case EntryKind.Command or EntryKind.Noop:
                break;
            default:
                throw new InvalidDataException($"entry {entry.Index} has the unknown type {(byte)entry.Kind}");
        }

        return new Entry(entry.Position, EntryKind.Noop, default);
    }

    /// <summary>Reads <c>[u8 version, 1][u16 members]</c> and for each member <c>[u32 id][u8 role][u64 identity]</c>. Addresses were not stored.</summary>
    private byte[] TranslateMembers(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < MembersHeaderBytes || bytes[0] != 1
            || bytes.Length != MembersHeaderBytes + (BinaryPrimitives.ReadUInt16LittleEndian(bytes[1..]) * MemberBytes))
            throw new InvalidDataException("a list of members cannot be read");
        var members = new List<Member>();
        for (ReadOnlySpan<byte> rest = bytes[MembersHeaderBytes..]; !rest.IsEmpty; rest = rest[MemberBytes..])
        {
            members.Add(new Member(
                new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(rest)), (MembershipRole)rest[4],
                new NodeIdentity(BinaryPrimitives.ReadUInt64LittleEndian(rest[5..]))));
        }

        Members = new Membership(members, history: History, level: FeatureLevel.First);
        return MembershipFormat.Write(Members);
    }

    /// <returns>The digest of what was written.</returns>
    private static ulong WriteNoSessions(PieceWriter write)
    {
        Span<byte> branch = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(branch, History.Branch);
        write(SnapshotSection.Sessions, branch);
        var hash = default(StateHash);
        hash.Add(branch);
        return hash.Value();
    }
}
