using System.Diagnostics.CodeAnalysis;
using DEngine.Core.EventLoop;
using DEngine.Core.Nodes;

namespace DEngine.Runtime.EventLoop;

/// <content>Functions of the host that run on the loop.</content>
[SuppressMessage("Design", "CA1001", Justification = "Any thread may call a loop that has ended. The semaphore holds no handle.")]
public sealed partial class NodeLoop
{
    private const int CallsMax = 64;

    private readonly SemaphoreSlim _calls = new(CallsMax);

    /// <summary>Runs an action on the loop, or drops it when the inbox is full. Any thread.</summary>
    internal void TryPost(Action<Node?, TimeSpan> action) => _inbox.TryPost(InboxItem.Action(action));

    /// <summary>
    /// Runs a function on the loop, between passes, and gives back its result. For what is rare: status, transfer. Any thread.
    /// Few calls are in the inbox at once (S3); one that is cancelled while it waits for a place leaves nothing behind.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The loop has ended.</exception>
    public async Task<T> CallAsync<T>(Func<Node, TimeSpan, T> function, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(function);
        await _calls.WaitAsync(cancellationToken).ConfigureAwait(false);
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_inbox.Post(InboxItem.Action(Call))) Call(null, default);
        return await result.Task.WaitAsync(cancellationToken).ConfigureAwait(false);

        void Call(Node? node, TimeSpan now)
        {
            _calls.Release();
            if (node is null)
            {
                result.SetException(new ObjectDisposedException(nameof(NodeLoop)));
                return;
            }

            try
            {
                T answer = function(node, now);

                // What the caller reads from the counters next is no older than this answer.
                Counters.Update(node);
                result.SetResult(answer);
            }
            catch (Exception error)
            {
                // The exception ends the loop. The caller is told, so that it does not wait for ever.
                result.SetException(new ObjectDisposedException($"The event loop stopped because an operation on it failed: {error.Message}", error));
                throw;
            }
        }
    }
}
