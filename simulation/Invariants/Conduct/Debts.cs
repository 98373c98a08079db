namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// What a node owes. The time of a debt runs from the first pass that could have paid it, so a pause of the process before that pass does not count.
/// </summary>
internal sealed class Debts<T>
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

    /// <summary>Called after each pass that could have paid.</summary>
    /// <returns>A debt that is older than the bound; null if there is none.</returns>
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
