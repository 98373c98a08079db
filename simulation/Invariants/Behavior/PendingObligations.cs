namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Tracks the actions that a node still has to take. The time allowed for an action starts at the first pass that could have taken it, so a process pause
/// before that pass does not count.
/// </summary>
internal sealed class PendingObligations<T>
    where T : struct, IEquatable<T>
{
    private readonly List<(T Owed, TimeSpan? Since)> _debts = [];

    public void Add(T owed)
    {
        if (IndexOf(owed) < 0) _debts.Add((owed, null));
    }

    public void Remove(T owed)
    {
        if (IndexOf(owed) is >= 0 and var at) _debts.RemoveAt(at);
    }

    public void Clear() => _debts.Clear();

    /// <summary>Looks for an overdue action. Call it after each pass that could have taken the actions.</summary>
    /// <returns>An action that has been pending for longer than the bound, or null if there is none.</returns>
    public T? FindOverdue(TimeSpan now, TimeSpan bound)
    {
        for (int i = 0; i < _debts.Count; i++)
        {
            (T owed, TimeSpan? since) = _debts[i];
            if (now - since > bound) return owed;
            _debts[i] = (owed, since ?? now);
        }

        return null;
    }

    private int IndexOf(T owed)
    {
        for (int i = 0; i < _debts.Count; i++)
        {
            if (_debts[i].Owed.Equals(owed)) return i;
        }

        return -1;
    }
}
