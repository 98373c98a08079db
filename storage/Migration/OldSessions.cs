using System.Buffers.Binary;
using DEngine.Protocol.Client;

namespace DEngine.Storage.Migration;

/// <summary>
/// Decides, as release 0.1.0-preview did, which commands of its log are applied and which are duplicates. A session's ID was the index of the entry that opened
/// it.
/// </summary>
internal sealed class OldSessions
{
    private const int SessionsMax = 10_000;
    private const ulong Window = 1_024;
    private const int SessionHeaderBytes = 28;
    private const int ReplyHeaderBytes = 20;

    private readonly Dictionary<ulong, LinkedListNode<Session>> _byId = [];
    private readonly LinkedList<Session> _leastRecentFirst = new();

    /// <summary>Reads the sessions in a piece of a snapshot, which has the current layout without the branch.</summary>
    public void Read(ReadOnlySpan<byte> piece)
    {
        while (!piece.IsEmpty)
        {
            ReadOnlySpan<byte> header = Take(ref piece, SessionHeaderBytes);
            Session session = Open(BinaryPrimitives.ReadUInt64LittleEndian(header));
            session.AcknowledgedBelow = BinaryPrimitives.ReadUInt64LittleEndian(header[16..]);
            for (int replies = BinaryPrimitives.ReadInt32LittleEndian(header[24..]); replies > 0; replies--)
            {
                ReadOnlySpan<byte> reply = Take(ref piece, ReplyHeaderBytes);
                session.Applied.Add(BinaryPrimitives.ReadUInt64LittleEndian(reply));
                Take(ref piece, BinaryPrimitives.ReadInt32LittleEndian(reply[16..]));
            }
        }
    }

    public void Register(long index) => Open((ulong)index);

    /// <summary>
    /// Returns true if the next command of the log is applied. Every command counts as a use of its session, and updates the session's acknowledgment.
    /// </summary>
    public bool Admit(in SessionEnvelope envelope)
    {
        if (envelope.SessionId == 0) return true;
        if (!_byId.TryGetValue(envelope.SessionId, out LinkedListNode<Session>? node)) return false;
        _leastRecentFirst.Remove(node);
        _leastRecentFirst.AddLast(node);
        Session session = node.Value;
        session.AcknowledgedBelow = Math.Max(session.AcknowledgedBelow, envelope.AcknowledgedBelow);
        while (session.Applied.Count > 0 && session.Applied.Min < session.AcknowledgedBelow) session.Applied.Remove(session.Applied.Min);
        return envelope.Sequence >= session.AcknowledgedBelow
            && envelope.Sequence - session.AcknowledgedBelow < Window && session.Applied.Add(envelope.Sequence);
    }

    private Session Open(ulong id)
    {
        if (_byId.Count == SessionsMax)
        {
            _byId.Remove(_leastRecentFirst.First!.Value.Id);
            _leastRecentFirst.RemoveFirst();
        }

        return (_byId[id] = _leastRecentFirst.AddLast(new Session(id))).Value;
    }

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> piece, int bytes)
    {
        if (bytes < 0 || bytes > piece.Length) throw new InvalidDataException("the client sessions in the snapshot cannot be read");
        ReadOnlySpan<byte> taken = piece[..bytes];
        piece = piece[bytes..];
        return taken;
    }

    private sealed class Session(ulong id)
    {
        public ulong Id => id;

        public ulong AcknowledgedBelow { get; set; } = 1;

        public SortedSet<ulong> Applied { get; } = [];
    }
}
