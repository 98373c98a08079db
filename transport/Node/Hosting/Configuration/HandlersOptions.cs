namespace DEngine.Configuration;

/// <summary>Options for application code that has external side effects, such as event handlers and call handlers (<c>[handlers]</c>).</summary>
public sealed class HandlersOptions
{
    /// <summary>
    /// Gets or sets whether this node pauses event handlers, call handlers and leader services. As the leader, a paused node also fires no timers and does not
    /// give up on any external call. The default is false.
    /// </summary>
    /// <remarks>
    /// The paused work stays pending, and commands and queries are still served. Use this setting for a restore drill or to inspect a restored cluster. Set it
    /// on every node, and block client traffic while it is enabled.
    /// </remarks>
    public bool Hold { get; set; }
}
