namespace DEngine.Configuration;

/// <summary>Options for application code that has external side effects, such as the handlers of events and of external calls (<c>[handlers]</c>).</summary>
public sealed class HandlersOptions
{
    /// <summary>
    /// Gets or sets whether this node pauses event handlers, external call handlers and leader services (hosted services that run only on the leader). If a
    /// paused node is the leader, no timers fire and no external call times out. The default is false.
    /// </summary>
    /// <remarks>
    /// The paused work stays pending, and commands and queries are still served. Use this setting for a restore drill or to inspect a restored cluster. Set it
    /// on every node, and block client traffic while it is enabled.
    /// </remarks>
    public bool Hold { get; set; }
}
