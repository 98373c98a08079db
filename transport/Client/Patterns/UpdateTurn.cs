using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Store;

namespace DEngine;

/// <summary>
/// A caller's position in the queue of callers that update one key through one client. If they all tried concurrently, only one attempt could win, and each
/// would cost a log entry.
/// </summary>
internal sealed class UpdateTurn : IDisposable
{
    private static readonly ConditionalWeakTable<object, Dictionary<string, LinkedList<UpdateTurn>>> QueuesByClient = [];

    /// <summary>The client's queues, by key. This object is also the lock that guards all of them.</summary>
    private readonly Dictionary<string, LinkedList<UpdateTurn>> _queues;
    private readonly LinkedList<UpdateTurn> _queue;
    private readonly LinkedListNode<UpdateTurn> _place;
    private readonly string _key;
    private TaskCompletionSource<bool>? _waiting;

    /// <summary>Joins the end of the key's queue.</summary>
    public UpdateTurn(IKeyValueClient client, ReadOnlySpan<byte> key)
    {
        // A host injects a new wrapper each time, but all wrappers share the channel.
        _queues = QueuesByClient.GetOrCreateValue(StoreCalls.ChannelOf(client) ?? (object)client);
        _key = Encoding.Latin1.GetString(key);
        lock (_queues)
        {
            _queue = _queues.GetValueOrDefault(_key) ?? (_queues[_key] = []);
            _place = _queue.AddLast(this);
        }
    }

    /// <summary>Waits until the caller may make one attempt.</summary>
    /// <returns>True if it is the caller's turn, or false if <see cref="ReleaseWaiters"/> has let it try out of turn.</returns>
    public ValueTask<bool> WaitAsync(CancellationToken cancellationToken)
    {
        lock (_queues)
        {
            if (_queue.First == _place) return new(true);
            _waiting = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return new(_waiting.Task.WaitAsync(cancellationToken));
        }
    }

    /// <summary>
    /// Gives each waiting caller one attempt out of turn. In an outage they then fail together, instead of after one timeout for each caller ahead of them.
    /// </summary>
    public void ReleaseWaiters()
    {
        lock (_queues)
        {
            foreach (UpdateTurn other in _queue) other._waiting?.TrySetResult(false);
        }
    }

    /// <summary>Leaves the queue.</summary>
    public void Dispose()
    {
        lock (_queues)
        {
            _queue.Remove(_place);
            if (_queue.First is { } next) next.Value._waiting?.TrySetResult(true);
            else _queues.Remove(_key);
        }
    }
}
