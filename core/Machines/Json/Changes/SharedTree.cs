using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Compares two versions of an immutable list, sorted set or sorted dictionary, and skips the subtrees that they share. .NET has no public API for that, so
/// this class reads the private fields of its AVL trees. If those fields change, the caller enumerates all items instead, which is slower but gives the same
/// result.
/// </summary>
internal sealed class SharedTree(FieldInfo root, FieldInfo left, FieldInfo right, FieldInfo height, FieldInfo key, FieldInfo? value)
{
    private const DynamicallyAccessedMemberTypes Fields = DynamicallyAccessedMemberTypes.NonPublicFields;
    private const string Library = "System.Collections.Immutable";

    /// <summary>Returns an instance for a collection type, or null if the type is not a tree with the expected private fields.</summary>
    [DynamicDependency(Fields, typeof(ImmutableList<>))]
    [DynamicDependency(Fields, typeof(ImmutableSortedSet<>))]
    [DynamicDependency(Fields, typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency(Fields, $"{Library}.ImmutableList`1.Node", Library)]
    [DynamicDependency(Fields, $"{Library}.ImmutableSortedSet`1.Node", Library)]
    [DynamicDependency(Fields, $"{Library}.ImmutableSortedDictionary`2.Node", Library)]
    public static SharedTree? Of(Type collection)
    {
        if (TypeFacts.Of(collection).FieldNamed("_root") is not { } root) return null;
        TypeFacts node = TypeFacts.Of(root.FieldType);
        FieldInfo? value = node.FieldNamed("_value");
        return (node.FieldNamed("_left"), node.FieldNamed("_right"), node.FieldNamed("_height"), node.FieldNamed("_key"))
            is ({ } left, { } right, { } height, { } key)
            && height.FieldType == typeof(byte) && (value is not null) == TypeFacts.Is(collection, typeof(ImmutableSortedDictionary<,>))
            ? new SharedTree(root, left, right, height, key, value)
            : null;
    }

    /// <summary>
    /// Returns the items outside the shared subtrees, each list in the order of its collection. If the new tree has no such items, both lists are empty.
    /// </summary>
    public (List<ChangedItem> Before, List<ChangedItem> Now) Differences(object before, object now)
    {
        (object oldTop, object freshTop) = Descend(root.GetValue(before)!, root.GetValue(now)!);
        if (IsOneReplaced(oldTop, freshTop)) return ([ItemOf(new Part(oldTop, 0))], [ItemOf(new Part(freshTop, 0))]);
        List<Part> old = [], fresh = [], spare = [];
        AddSubtree(old, oldTop);
        AddSubtree(fresh, freshTop);
        var shared = new ObjectBag();

        // A shared subtree has the same height in both trees, so both reach it in the same round.
        for (int level = Math.Max(old is [var one] ? one.Height : 0, fresh is [var other] ? other.Height : 0); level > 0 && fresh.Count > 0; level--)
        {
            shared.Clear();
            foreach (Part part in old)
            {
                if (part.Height == level) shared.Add(part.Node);
            }

            // After the first call, the bag contains the subtrees that only the old tree has.
            ExpandSubtrees(ref fresh, ref spare, level, node => !shared.Take(node));
            ExpandSubtrees(ref old, ref spare, level, shared.Take);
        }

        return (fresh.Count == 0 ? [] : old.ConvertAll(ItemOf), fresh.ConvertAll(ItemOf));
    }

    /// <summary>
    /// Follows the path that a change has copied, for as long as the two trees differ on only one side. This is the fast path for most commands.
    /// </summary>
    private (object Old, object Fresh) Descend(object old, object fresh)
    {
        while ((left.GetValue(old), left.GetValue(fresh)) is ({ } oldLeft, { } freshLeft)
            && HoldSame(key, old, fresh) && (value is null || HoldSame(value, old, fresh)))
        {
            if (oldLeft == freshLeft) (old, fresh) = (right.GetValue(old)!, right.GetValue(fresh)!);
            else if (right.GetValue(old) == right.GetValue(fresh)) (old, fresh) = (oldLeft, freshLeft);
            else break;
        }

        return (old, fresh);

        static bool HoldSame(FieldInfo field, object one, object other) => ValueRule.IsSame(field.GetValue(one), field.GetValue(other));
    }

    private bool IsOneReplaced(object old, object fresh) =>
        left.GetValue(old) is { } oldLeft && oldLeft == left.GetValue(fresh) && right.GetValue(old) == right.GetValue(fresh);

    /// <summary>Replaces each subtree of one height by its left subtree, its item and its right subtree, or drops it.</summary>
    private void ExpandSubtrees(ref List<Part> parts, ref List<Part> spare, int level, Predicate<object> isOwn)
    {
        spare.Clear();
        foreach (Part part in parts)
        {
            if (part.Height != level)
            {
                spare.Add(part);
            }
            else if (isOwn(part.Node))
            {
                AddSubtree(spare, left.GetValue(part.Node)!);
                spare.Add(part with { Height = 0 });
                AddSubtree(spare, right.GetValue(part.Node)!);
            }
        }

        (parts, spare) = (spare, parts);
    }

    private void AddSubtree(List<Part> parts, object node)
    {
        if ((byte)height.GetValue(node)! is > 0 and var own) parts.Add(new Part(node, own));
    }

    private ChangedItem ItemOf(Part part) => value is null ? new(null, key.GetValue(part.Node)) : new(key.GetValue(part.Node), value.GetValue(part.Node));

    /// <param name="Node">A node of a tree.</param>
    /// <param name="Height">The height of the subtree that this part represents, or 0 if it represents only the node's own item.</param>
    private readonly record struct Part(object Node, int Height);
}
