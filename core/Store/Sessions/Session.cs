namespace DEngine.Core.StateMachine.Sessions;

/// <summary>One client's session. It is also a node in the session table's list, which is ordered by last use.</summary>
internal sealed class Session(ulong id, int window)
{
    /// <summary>
    /// The session ID, which is derived from the position of the entry that opened the session and from the log's branch ID at that time. The branch ID changes
    /// when a data loss is accepted.
    /// </summary>
    internal ulong Id { get; } = id;

    /// <summary>The login ID of the user that opened the session, or 0 if no user did.</summary>
    internal long Owner { get; set; }

    /// <summary>The replies, for reading only. Use <see cref="OwnReplies"/> to change them.</summary>
    internal RememberedReplies Replies { get; private set; } = new(window);

    /// <summary>Returns the replies for changing. They are copied first if a capture holds them.</summary>
    internal RememberedReplies OwnReplies()
    {
        if (Replies.IsCaptured) Replies = Replies.CopyForChange();
        return Replies;
    }

    /// <summary>The index of the newest applied entry that used this session.</summary>
    internal long LastUsedIndex { get; set; }

    internal Session? LessRecent { get; set; }

    internal Session? MoreRecent { get; set; }
}
