using DEngine.Core.Nodes;
using DEngine.Network.Access;
using DEngine.Runtime.EventLoop;

namespace DEngine.Engine;

/// <summary>Runs a query or an admin request on the node's event loop, for a caller on another thread.</summary>
internal sealed class LoopCalls(NodeLoop loop, AccessGate access)
{
    /// <summary>The interval for polling something that the event loop is working on.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    public Task<TResult> AskAsync<TResult>(Func<Node, TimeSpan, TResult> ask, CancellationToken cancellationToken) =>
        AskAsync(by: null, ask, cancellationToken);

    /// <summary>Runs a function on the event loop, and returns its result.</summary>
    /// <param name="by">The administrator, who is authorized again in the same step on the event loop, or null if the application itself is the caller.</param>
    /// <param name="ask">The function to run on the event loop.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public async Task<TResult> AskAsync<TResult>(Administrator? by, Func<Node, TimeSpan, TResult> ask, CancellationToken cancellationToken)
    {
        try
        {
            DEngineException? rejection = null;
            TResult? response = await loop.CallAsync(
                (node, now) => by is null || (rejection = access.RejectionOf(by, node)) is null ? ask(node, now) : default, cancellationToken)
                .ConfigureAwait(false);
            return rejection is null ? response! : throw rejection;
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException("This node has stopped.");
        }
    }
}
