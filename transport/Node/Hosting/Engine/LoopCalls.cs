using DEngine.Core.Nodes;
using DEngine.Network.Access;
using DEngine.Runtime.EventLoop;

namespace DEngine.Engine;

/// <summary>Runs a question or an order on the node's loop, for a caller on another thread.</summary>
internal sealed class LoopCalls(NodeLoop loop, AccessGate access)
{
    /// <summary>Between two looks at something that the loop is working on.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    public Task<TResult> AskAsync<TResult>(Func<Node, TimeSpan, TResult> ask, CancellationToken cancellationToken) => AskAsync(by: null, ask, cancellationToken);

    /// <summary>Waits for what the loop answers.</summary>
    /// <param name="by">Is judged again in the same step; null: the application asks.</param>
    /// <param name="ask">Runs on the loop.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="NotReadyException">It has ended.</exception>
    public async Task<TResult> AskAsync<TResult>(Administrator? by, Func<Node, TimeSpan, TResult> ask, CancellationToken cancellationToken)
    {
        try
        {
            DEngineException? refusal = null;
            TResult? answer = await loop.CallAsync((node, now) => by is null || (refusal = access.RefusalOf(by, node)) is null ? ask(node, now) : default, cancellationToken)
                .ConfigureAwait(false);
            return refusal is null ? answer! : throw refusal;
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException("This node has stopped.");
        }
    }
}
