namespace DEngine.Core.EventLoop;

/// <summary>A receiver whose caller can be released without the event loop, for a shutdown that abandons a blocked loop.</summary>
internal interface IAbandonable
{
    /// <summary>
    /// Ends the caller's wait. The outcome of a write is then unknown. Thread-safe. A response from the event loop, before or after this call, is harmless.
    /// </summary>
    void Abandon();
}
