namespace DEngine.Simulation.Checking;

/// <summary>
/// Counts, for each string, the operations that observe it and that the linearizability search has not yet placed in its order ("unplaced steps").
/// It is a Fenwick tree, so a single range query covers all strings that extend a given state.
/// </summary>
internal sealed class ObserverCounts(ValueTable values)
{
    private readonly int[] _tree = new int[values.Count + 1];

    // The counts for values that are not strings, and so have no position in the tree.
    private readonly Dictionary<int, int> _others = [];

    public void Add(int state, int by)
    {
        int place = values.PlaceOf(state);
        if (place < 0)
        {
            _others[state] = _others.GetValueOrDefault(state) + by;
            return;
        }

        for (int i = place + 1; i < _tree.Length; i += i & -i)
            _tree[i] += by;
    }

    /// <summary>Returns true if an unplaced step observes <paramref name="state"/>, or a value that can be produced from it by appending.</summary>
    public bool AnyFor(int state)
    {
        if (state == ValueTable.Dead)
            return false;
        if (_others.GetValueOrDefault(state) > 0)
            return true;
        (int from, int to) = values.Growth(state);
        return Sum(to) - Sum(from) > 0;
    }

    private int Sum(int count)
    {
        int sum = 0;
        for (int i = count; i > 0; i -= i & -i)
            sum += _tree[i];
        return sum;
    }
}
