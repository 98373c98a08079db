using DEngine.Protocol.Client;

namespace DEngine.Core.StateMachine;

/// <summary>Specifies the result of applying one entry. It depends only on the log, so it is the same on every replica.</summary>
internal enum ApplyStatus
{
    /// <summary>The entry was applied for the first time. The reply is the state machine's reply, the ID of a new session, or empty for a no-op.</summary>
    Applied,

    /// <summary>The entry is a retry of a command that was already applied. It was not applied again, and the reply is the remembered one.</summary>
    Duplicate,

    /// <summary>
    /// The entry was not applied, because its session was never opened or has been evicted. Whether an earlier attempt was applied is no longer known.
    /// </summary>
    SessionExpired,

    /// <summary>The entry was not applied, because its sequence number has been used for another command. This is a client error.</summary>
    SequenceReused,

    /// <summary>
    /// The entry was not applied, because the client has already acknowledged the reply for this sequence number. It is a delayed duplicate or a client error.
    /// </summary>
    SequenceForgotten,

    /// <summary>
    /// The entry was not applied, because its sequence number is too far ahead of the first one that the client has not acknowledged. The client may retry
    /// after it has acknowledged more replies.
    /// </summary>
    SessionWindowExceeded,

    /// <summary>
    /// The entry was not applied, because its payload is not a <see cref="SessionEnvelope"/>, or lacks the caller that authentication requires.
    /// </summary>
    Malformed,
}
