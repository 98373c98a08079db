namespace DEngine.Interleaving.Tests;

/// <summary>
/// One path of a depth-first search through the tree of scheduling choices. Each choice has one branch for each runnable thread. For the next
/// path, the last choice with an untried branch takes that branch, and the choices after it start from scratch.
/// </summary>
internal sealed class ChoicePath
{
    private readonly List<(int Branches, int Taken)> _choices = [];
    private int _at;

    /// <summary>Returns the zero-based branch to take at this choice.</summary>
    public int Choose(int branches)
    {
        if (branches == 1) return 0;
        if (_at == _choices.Count) _choices.Add((branches, 0));
        (int known, int taken) = _choices[_at++];
        if (known != branches) throw new InvalidOperationException("the same choices lead to the same place, or nothing has been proven");
        return taken;
    }

    /// <summary>Advances to the next path. Returns false if there is none.</summary>
    public bool Next()
    {
        _at = 0;
        while (_choices.Count > 0)
        {
            (int branches, int taken) = _choices[^1];
            _choices.RemoveAt(_choices.Count - 1);
            if (taken + 1 == branches) continue;
            _choices.Add((branches, taken + 1));
            return true;
        }

        return false;
    }
}
