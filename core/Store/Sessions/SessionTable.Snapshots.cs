using System.Buffers.Binary;

namespace DEngine.Core.StateMachine.Sessions;

/// <content>
/// The snapshot encoding of sessions, which is little-endian. A u64 branch ID, which distinguishes the log before an accepted data loss from the log after it,
/// is followed by the sessions, least recently used first, in pieces of whole sessions. Each session has a u64 ID, a u64 last used index, a u64
/// acknowledged-below sequence number, a u32 reply count, and the replies (<see cref="RememberedReplies"/>). Nothing is written if there are no sessions and
/// the branch ID is 0.
/// </content>
internal sealed partial class SessionTable
{
    private const int BranchBytes = 8;
    private const int SessionHeaderBytes = 8 + 8 + 8 + 4;

    private bool _hasReadBranch;

    /// <summary>
    /// Captures all sessions so that another thread can write them out. This costs a few bytes for each session, however many replies it remembers, because a
    /// session's replies are copied only when they next change.
    /// </summary>
    internal SessionTableCapture Capture()
    {
        var sessions = new CapturedSession[_byId.Count];
        int count = 0;
        for (Session? session = _leastRecent; session is not null; session = session.MoreRecent)
        {
            session.Replies.IsCaptured = true;
            sessions[count++] = new CapturedSession(session.Id, session.LastUsedIndex, session.Replies);
        }

        return new SessionTableCapture(_branch, sessions, _options.PieceBytes);
    }

    /// <summary>Adds the sessions in a piece after the existing ones.</summary>
    /// <exception cref="InvalidDataException">The sessions are malformed, or exceed this node's limit.</exception>
    internal void ReadFrom(ReadOnlySpan<byte> piece)
    {
        if (!_hasReadBranch)
        {
            if (piece.Length < BranchBytes) throw Malformed("does not specify the history branch that its sessions belong to");
            _branch = BinaryPrimitives.ReadUInt64LittleEndian(piece);
            piece = piece[BranchBytes..];
            _hasReadBranch = true;
        }

        while (!piece.IsEmpty)
        {
            if (piece.Length < SessionHeaderBytes) throw Malformed("ends in the middle of a session");
            ulong id = BinaryPrimitives.ReadUInt64LittleEndian(piece);
            long lastUsed = BinaryPrimitives.ReadInt64LittleEndian(piece[8..]);
            ulong acknowledgedBelow = BinaryPrimitives.ReadUInt64LittleEndian(piece[16..]);
            int replies = BinaryPrimitives.ReadInt32LittleEndian(piece[24..]);
            piece = piece[SessionHeaderBytes..];
            bool follows = lastUsed > (_mostRecent?.LastUsedIndex ?? 0) && !_byId.ContainsKey(id);
            if (id == 0 || !follows) throw Malformed($"lists session {id} out of order");
            if (_byId.Count == _options.SessionsMax) throw Malformed($"exceeds this node's limit of {_options.SessionsMax} sessions");
            var session = new Session(id, _options.RememberedRepliesMax);
            session.Replies.Acknowledge(acknowledgedBelow);
            for (; replies > 0; replies--)
            {
                if (!session.Replies.TryRead(ref piece)) throw Malformed($"contains an invalid reply for session {id}");
            }

            _byId.Add(id, session);
            AppendAsMostRecent(session, lastUsed);
        }
    }

    private static InvalidDataException Malformed(string what) =>
        new($"Client sessions cannot be restored: the snapshot {what}. All nodes in a cluster must use the same session options and version.");
}
