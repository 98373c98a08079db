using System.Runtime.InteropServices;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Counts objects by their identity, because a collection may hold one object, or one subtree, twice.</summary>
internal sealed class ObjectBag
{
    /// <summary>So many are found by a search, because an object's first hash code costs a call into the runtime.</summary>
    private const int FewMax = 16;

    private readonly List<object> _few = [];
    private Dictionary<object, int>? _others;

    public void Add(object item)
    {
        if (_few.Count < FewMax) _few.Add(item);
        else CountOf(item)++;
    }

    /// <summary>Takes one out; false: none is left.</summary>
    public bool Take(object item)
    {
        for (int i = 0; i < _few.Count; i++)
        {
            if (!ReferenceEquals(_few[i], item)) continue;
            _few.RemoveAt(i);
            return true;
        }

        return _others is { Count: > 0 } && CountOf(item)-- > 0;
    }

    public void Clear()
    {
        _few.Clear();
        _others?.Clear();
    }

    private ref int CountOf(object item) => ref CollectionsMarshal.GetValueRefOrAddDefault(_others ??= new(ReferenceEqualityComparer.Instance), item, out _);
}
