using System.Runtime.InteropServices;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Counts objects by identity, because a collection may contain the same object or subtree more than once.</summary>
internal sealed class ObjectBag
{
    private readonly Dictionary<object, int> _counts = new(ReferenceEqualityComparer.Instance);

    public void Add(object item) => CountOf(item)++;

    /// <summary>Removes one occurrence of an object. Returns false if none is left.</summary>
    public bool Take(object item) => CountOf(item)-- > 0;

    public void Clear() => _counts.Clear();

    private ref int CountOf(object item) => ref CollectionsMarshal.GetValueRefOrAddDefault(_counts, item, out _);
}
