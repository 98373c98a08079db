using System.Diagnostics.CodeAnalysis;
using DEngine.Core.EventLoop;
using DEngine.Core.Nodes;

namespace DEngine.Runtime.EventLoop;

/// <content>Runs the host's functions on the event loop.</content>
[SuppressMessage("Design", "CA1001", Justification = "Any thread may call a loop that has ended. The semaphore holds no handle.")]
internal sealed partial class NodeLoop
{
    private const int CallsMax = 64;

    private readonly SemaphoreSlim _calls = new(CallsMax);

    /// <summary>Runs an action on the event loop, or drops it if the inbox is full. Thread-safe.</summary>
    internal void TryPost(Action<Node?, TimeSpan> action) => _inbox.TryPost(InboxItem.Action(action));

    /// <summary>
    /// Runs a function on the event loop, between passes, and returns its result. It is meant for rare operations, such as status queries and leadership
    /// transfers. Only a few calls are in the inbox at a time (S3), and a call that is canceled while it waits for a slot leaves nothing behind. Thread-safe.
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
                T response = function(node, now);

                // Ensure that the counters which the caller reads next are no older than this result.
                Counters.Update(node);
                result.SetResult(response);
            }
            catch (Exception error)
            {
                // The exception ends the loop. Notify the caller, so that it does not wait forever.
                result.SetException(new ObjectDisposedException($"The event loop stopped because an operation on it failed: {error.Message}", error));
                throw;
            }
        }
    }
}
