namespace DEngine.Core.EventLoop;

/// <summary>Indicates whether the event loop has accepted a posted request.</summary>
internal enum PostResult : byte
{
    /// <summary>The request was accepted and will get a response.</summary>
    Accepted = 0,

    /// <summary>The inbox is full; nothing has happened.</summary>
    Full = 1,

    /// <summary>The loop is stopping or has stopped; nothing has happened.</summary>
    Closed = 2,
}
