namespace DEngine;

/// <summary>Lines up the callers that ask for one name with one lease. They would share a key, so the store could not tell them apart. Any thread.</summary>
internal sealed class LockTurns
{
    private readonly Dictionary<string, LinkedList<TaskCompletionSource<bool>>> _lines = [];

    /// <param name="name">Of the lock.</param>
    /// <param name="end">Call it once, to end the turn or to give it up before it has begun.</param>
    /// <returns>Completes when all earlier turns of the name have ended.</returns>
    public Task<bool> Take(string name, out Action end)
    {
        lock (_lines)
        {
            if (!_lines.TryGetValue(name, out LinkedList<TaskCompletionSource<bool>>? line)) _lines[name] = line = [];
            LinkedListNode<TaskCompletionSource<bool>> turn = line.AddLast(new TaskCompletionSource<bool>());
            if (line.Count == 1) turn.Value.SetResult(true);
            end = () => End(name, turn);
            return turn.Value.Task;
        }
    }

    private void End(string name, LinkedListNode<TaskCompletionSource<bool>> turn)
    {
        TaskCompletionSource<bool>? next;
        lock (_lines)
        {
            LinkedList<TaskCompletionSource<bool>> line = _lines[name];
            line.Remove(turn);
            next = line.First?.Value;
            if (next is null) _lines.Remove(name);
        }

        next?.TrySetResult(true);
    }
}
