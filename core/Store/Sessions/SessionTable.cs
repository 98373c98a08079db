using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Sessions;

/// <summary>
/// The client sessions (Raft §8; thesis §6.3), which are part of the replicated state. Everything here depends only on the applied entries and their indexes,
/// so all replicas remember, reject and evict the same things. Use it only on the event loop.
/// </summary>
internal sealed partial class SessionTable
{
    private readonly Dictionary<ulong, Session> _byId = [];
    private readonly SessionOptions _options;

    /// <summary>
    /// The ends of a list that is ordered by <see cref="Session.LastUsedIndex"/>. Indexes only increase, so moving a used session to the end keeps the list
    /// sorted.
    /// </summary>
    private Session? _leastRecent, _mostRecent;
    private ulong _branch;

    internal SessionTable(SessionOptions options)
    {
        options.Validate();
        _options = options;
    }

    internal int Count => _byId.Count;

    internal ulong Branch => _branch;

    /// <summary>
    /// The index at which the least recently used session was last used, or null if there are no sessions. An unknown session was last used before this index,
    /// if ever, because it was the least recently used one when it was evicted. The exception is a session that was closed, and no caller waits for its
    /// commands.
    /// </summary>
    internal long? LeastRecentUse => _leastRecent?.LastUsedIndex;

    /// <summary>Records the log's new branch ID (<see cref="HistoryId.Branch"/>), which changes when a data loss is accepted.</summary>
    internal void OnBranch(ulong branch) => _branch = branch;

    /// <summary>
    /// Opens a session, and evicts the least recently used one if the table is full. The ID is derived from the log position and the branch. An index alone is
    /// reused after an accepted data loss or a restore, so an old client's retry could reach another client's session (X5).
    /// </summary>
    internal ulong Register(LogPosition position, long owner = 0)
    {
        if (_byId.Count == _options.SessionsMax) EvictLeastRecent();
        var session = new Session(NewId(position), _options.RememberedRepliesMax) { Owner = owner };
        _byId.Add(session.Id, session);
        AppendAsMostRecent(session, position.Index);
        return session.Id;
    }

    internal Session? Find(ulong id) => _byId.GetValueOrDefault(id);

    /// <summary>Returns the sessions that were opened by users, in order of last use.</summary>
    internal IEnumerable<Session> Owned()
    {
        for (Session? session = _leastRecent; session is not null; session = session.MoreRecent)
        {
            if (session.Owner != 0) yield return session;
        }
    }

    internal void Close(ulong id)
    {
        if (_byId.Remove(id, out Session? session)) Unlink(session);
    }

    private ulong NewId(LogPosition position)
    {
        var hash = default(StateHash);
        hash.Add(_branch);
        hash.Add((ulong)position.Term);
        hash.Add((ulong)position.Index);
        ulong id = hash.Value();
        while (id == 0 || _byId.ContainsKey(id)) id++;
        return id;
    }

    /// <summary>
    /// Decides whether a session's command is to be applied. <see cref="ApplyStatus.Applied"/> means that the caller must apply the command and then remember
    /// the reply. Any other result means that it must not be applied. Whatever the result, an entry for a live session counts as a use of that session, and its
    /// acknowledgment takes effect.
    /// </summary>
    /// <param name="index">The index of the entry.</param>
    /// <param name="envelope">The envelope, which must have a session.</param>
    /// <param name="command">The fingerprint of the envelope's command.</param>
    /// <param name="session">The session, or null if it has expired.</param>
    /// <param name="reply">The remembered reply if the command is a duplicate. It is valid until the next call.</param>
    internal ApplyStatus Admit(
        long index, scoped in SessionEnvelope envelope, CommandFingerprint command, out Session? session, out ReadOnlySpan<byte> reply)
    {
        reply = default;
        if (!_byId.TryGetValue(envelope.SessionId, out session)) return ApplyStatus.SessionExpired;

        Touch(session, index);
        if (envelope.AcknowledgedBelow > session.Replies.AcknowledgedBelow) session.OwnReplies().Acknowledge(envelope.AcknowledgedBelow);
        RememberedReplies replies = session.Replies;
        if (envelope.Sequence < replies.AcknowledgedBelow) return ApplyStatus.SequenceForgotten;
        if (!replies.Fits(envelope.Sequence)) return ApplyStatus.SessionWindowExceeded;
        if (!replies.TryGet(envelope.Sequence, out CommandFingerprint remembered, out reply)) return ApplyStatus.Applied;
        if (remembered == command) return ApplyStatus.Duplicate;

        reply = default;
        return ApplyStatus.SequenceReused;
    }

    internal ulong ComputeDigest()
    {
        var hash = default(StateHash);
        hash.Add(_branch);
        hash.Add((ulong)_byId.Count);
        for (Session? session = _leastRecent; session is not null; session = session.MoreRecent)
        {
            hash.Add(session.Id);
            hash.Add((ulong)session.LastUsedIndex);
            if (session.Owner != 0) hash.Add((ulong)session.Owner);
            session.Replies.AddTo(ref hash);
        }

        return hash.Value();
    }

    /// <summary>Checks that the list and the map agree, by visiting every session. Used by tests and the simulator.</summary>
    internal void Validate()
    {
        int seen = 0;
        Session? previous = null;
        for (Session? session = _leastRecent; session is not null; previous = session, session = session.MoreRecent)
        {
            seen++;
            Invariant.Holds(ReferenceEquals(session.LessRecent, previous), "the session list is consistent in both directions");
            Invariant.Holds(_byId.TryGetValue(session.Id, out Session? known) && ReferenceEquals(known, session), "every listed session is in the table");
            Invariant.Holds(previous is null || previous.LastUsedIndex < session.LastUsedIndex, "sessions are listed by last use");
        }

        Invariant.Holds(ReferenceEquals(previous, _mostRecent), "the list of sessions ends at the most recent");
        Invariant.Holds(seen == _byId.Count && seen <= _options.SessionsMax, "every session is listed once", seen, _byId.Count);
    }

    private void EvictLeastRecent()
    {
        Session? evicted = _leastRecent;
        Invariant.Holds(evicted is not null, "a full session table has a least recent session");
        Unlink(evicted);
        _byId.Remove(evicted.Id);
    }

    private void Touch(Session session, long index)
    {
        Unlink(session);
        AppendAsMostRecent(session, index);
    }

    private void AppendAsMostRecent(Session session, long index)
    {
        Invariant.Holds(_mostRecent is null || _mostRecent.LastUsedIndex < index, "sessions are used in order of index");
        session.LastUsedIndex = index;
        session.LessRecent = _mostRecent;
        session.MoreRecent = null;
        if (_mostRecent is null) _leastRecent = session;
        else _mostRecent.MoreRecent = session;
        _mostRecent = session;
    }

    private void Unlink(Session session)
    {
        if (session.LessRecent is null) _leastRecent = session.MoreRecent;
        else session.LessRecent.MoreRecent = session.MoreRecent;
        if (session.MoreRecent is null) _mostRecent = session.LessRecent;
        else session.MoreRecent.LessRecent = session.LessRecent;
    }
}
