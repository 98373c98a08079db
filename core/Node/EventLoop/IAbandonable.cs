namespace DEngine.Core.EventLoop;

/// <summary>A receiver whose caller can be released without the loop, when a stop leaves a blocked loop behind.</summary>
internal interface IAbandonable
{
    /// <summary>Ends the caller's wait; a write's outcome is unknown. Any thread. An answer of the loop, before or after, does no harm.</summary>
    void Abandon();
}
