namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Tracks the actions that a node still has to take. The time allowed for an action starts at the first pass that could have taken it, so a process pause
/// before that pass does not count.
/// </summary>
internal sealed class PendingObligations<T>
    where T : struct, IEquatable<T>
{
    private readonly List<(T Owed, TimeSpan? Since)> _pending = [];

    public void Add(T action)
    {
        if (IndexOf(action) < 0) _pending.Add((action, null));
    }

    public void Remove(T action)
    {
        if (IndexOf(action) is >= 0 and var at) _pending.RemoveAt(at);
    }

    public void Clear() => _pending.Clear();

    /// <summary>Looks for an overdue action. Call it after each pass that could have taken the actions.</summary>
    /// <returns>An action that has been pending for longer than the bound, or null if there is none.</returns>
    public T? FindOverdue(TimeSpan now, TimeSpan bound)
    {
        for (int i = 0; i < _pending.Count; i++)
        {
            (T action, TimeSpan? since) = _pending[i];
            if (now - since > bound) return action;
            _pending[i] = (action, since ?? now);
        }

        return null;
    }

    private int IndexOf(T action)
    {
        for (int i = 0; i < _pending.Count; i++)
        {
            if (_pending[i].Owed.Equals(action)) return i;
        }

        return -1;
    }
}
