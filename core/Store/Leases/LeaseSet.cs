using System.Collections;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A set of leases in ascending order of ID. It is a persistent radix tree with a node wherever IDs first differ in a hexadecimal digit, so a change visits and
/// copies a quarter of the nodes that it would in a binary tree. As in <see cref="KeyValueTree"/>, each node has a stamp, a number that the writer advances
/// whenever it shares the set with readers. Nodes with the writer's current stamp are not shared yet and are changed in place, and all others are copied.
/// </summary>
internal readonly struct LeaseSet : IEnumerable<LeaseRecord>
{
    private const int DigitBits = 4, Digits = 1 << DigitBits;

    /// <summary>The root, which like every slot is null, a lease or a node.</summary>
    private readonly object? _root;

    private LeaseSet(object? root) => _root = root;

    public LeaseRecord? Find(long id)
    {
        object? slot = _root;
        while (slot is Node node) slot = node.SlotOf(KeyOf(id));
        return slot is LeaseRecord lease && lease.Id == id ? lease : null;
    }

    /// <summary>Adds a lease, or replaces the lease with the same ID.</summary>
    public LeaseSet With(LeaseRecord lease, long stamp) => new(With(_root, lease, stamp));

    /// <summary>Removes a lease, which must be in the set.</summary>
    public LeaseSet Without(long id, long stamp) => new(Without(_root, KeyOf(id), stamp));

    /// <summary>The leases with this id or a higher one.</summary>
    public IEnumerable<LeaseRecord> From(long id)
    {
        Stack<object?> pending = new([_root]);
        while (pending.TryPop(out object? slot))
        {
            if (slot is LeaseRecord lease && lease.Id >= id) yield return lease;
            if (slot is not Node node || node.LastKey < KeyOf(id)) continue;
            for (int digit = Digits - 1; digit >= 0; digit--) pending.Push(node.Slots[digit]);
        }
    }

    public IEnumerator<LeaseRecord> GetEnumerator() => From(long.MinValue).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Maps an ID to a tree key, so that negative IDs sort first.</summary>
    private static ulong KeyOf(long id) => (ulong)(id ^ long.MinValue);

    private static object With(object? slot, LeaseRecord lease, long stamp)
    {
        if (slot is null) return lease;
        ulong key = KeyOf(lease.Id);
        if (slot is Node node && node.Covers(key))
        {
            node = node.Own(stamp);
            node.SlotOf(key) = With(node.SlotOf(key), lease, stamp);
            return node;
        }

        ulong other = slot is Node apart ? apart.LastKey : KeyOf(((LeaseRecord)slot).Id);
        if (other == key) return lease;
        var fork = new Node(key, BitOperations.Log2(key ^ other) / DigitBits * DigitBits, stamp);
        fork.SlotOf(other) = slot;
        fork.SlotOf(key) = lease;
        return fork;
    }

    private static object? Without(object? slot, ulong key, long stamp)
    {
        if (slot is not Node node) return null;
        object? rest = Without(node.SlotOf(key), key, stamp);
        if (rest is null && node.OnlySiblingOf(key) is { } sibling) return sibling;
        node = node.Own(stamp);
        node.SlotOf(key) = rest;
        return node;
    }

    /// <summary>An inner node, which has at least two children. Their keys are equal above the digit at <paramref name="shift"/>.</summary>
    private sealed class Node(ulong anyKey, int shift, long stamp)
    {
        public NodeSlots Slots;

        /// <summary>The highest key that this node covers.</summary>
        public ulong LastKey { get; } = anyKey | (ulong.MaxValue >> (64 - DigitBits - shift));

        public bool Covers(ulong key) => (key ^ LastKey) >> shift < Digits;

        public ref object? SlotOf(ulong key) => ref Slots[(int)(key >> shift) & (Digits - 1)];

        public Node Own(long writerStamp) => stamp == writerStamp ? this : new Node(LastKey, shift, writerStamp) { Slots = Slots };

        /// <summary>Returns the only child other than the one for this key, or null if there are several.</summary>
        public object? OnlySiblingOf(ulong key)
        {
            object? only = null;
            foreach (object? child in Slots)
            {
                if (child is null || child == SlotOf(key)) continue;
                if (only is not null) return null;
                only = child;
            }

            return only;
        }
    }

    [InlineArray(Digits)]
    private struct NodeSlots
    {
        private object? _first;
    }
}
