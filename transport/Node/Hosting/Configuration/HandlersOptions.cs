namespace DEngine.Configuration;

/// <summary>The application's code that acts on the outside world (<c>[handlers]</c>).</summary>
public sealed class HandlersOptions
{
    /// <summary>
    /// This node runs no event handler, call handler or leader service, and while it leads it fires no timer and gives no call up. That work waits;
    /// commands and queries go on. For a drill, or a look at a restored cluster: give it to every node, and keep callers away. Default false.
    /// </summary>
    public bool Hold { get; set; }
}
