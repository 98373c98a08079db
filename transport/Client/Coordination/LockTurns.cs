namespace DEngine;

/// <summary>
/// Queues the callers that request the same lock name with the same lease, and lets one of them contend at a time, which is its turn. They would
/// otherwise share a key, so the store could not distinguish them. Thread-safe.
/// </summary>
internal sealed class LockTurns
{
    private readonly Dictionary<string, LinkedList<TaskCompletionSource<bool>>> _queues = [];

    /// <param name="name">The name of the lock.</param>
    /// <param name="end">Ends the turn, or gives it up before it has begun. Call it once.</param>
    /// <returns>A task that completes when all earlier turns for the name have ended.</returns>
    public Task<bool> Take(string name, out Action end)
    {
        lock (_queues)
        {
            if (!_queues.TryGetValue(name, out LinkedList<TaskCompletionSource<bool>>? line)) _queues[name] = line = [];
            LinkedListNode<TaskCompletionSource<bool>> turn = line.AddLast(new TaskCompletionSource<bool>());
            if (line.Count == 1) turn.Value.SetResult(true);
            end = () => End(name, turn);
            return turn.Value.Task;
        }
    }

    private void End(string name, LinkedListNode<TaskCompletionSource<bool>> turn)
    {
        TaskCompletionSource<bool>? next;
        lock (_queues)
        {
            LinkedList<TaskCompletionSource<bool>> line = _queues[name];
            line.Remove(turn);
            next = line.First?.Value;
            if (next is null) _queues.Remove(name);
        }

        next?.TrySetResult(true);
    }
}
