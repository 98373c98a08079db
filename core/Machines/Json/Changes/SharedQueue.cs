using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Compares two versions of an <c>ImmutableQueue</c>, as <see cref="SharedTree"/> does for trees. A queue consists of two stacks: items are pushed onto the
/// back stack, and popped from the front stack. When the front stack is empty, the back stack is reversed into it.
/// </summary>
internal sealed class SharedQueue(FieldInfo back, FieldInfo front, FieldInfo head, FieldInfo tail)
{
    /// <summary>Returns an instance for a queue type, or null if the type does not have the expected private fields.</summary>
    [DynamicDependency(DynamicallyAccessedMemberTypes.NonPublicFields, typeof(ImmutableQueue<>))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.NonPublicFields, typeof(ImmutableStack<>))]
    public static SharedQueue? Of(Type queue) =>
        (TypeFacts.Of(queue).FieldNamed("_backwards"), TypeFacts.Of(queue).FieldNamed("_forwards")) is ({ } back, { } front)
        && (TypeFacts.Of(back.FieldType).FieldNamed("_head"), TypeFacts.Of(back.FieldType).FieldNamed("_tail")) is ({ } head, { } tail)
            ? new SharedQueue(back, front, head, tail)
            : null;

    /// <summary>Returns the items outside the shared cells. Each list is in the order of its queue.</summary>
    public (List<ChangedItem> Before, List<ChangedItem> Now) Differences(object before, object now)
    {
        (object? sharedFront, object? sharedBack) =
            (FirstShared(front.GetValue(before), front.GetValue(now)), FirstShared(back.GetValue(before), back.GetValue(now)));
        return (OwnItems(before), OwnItems(now));

        List<ChangedItem> OwnItems(object queue) =>
            [.. ItemsAbove(sharedFront, front.GetValue(queue)), .. ItemsAbove(sharedBack, back.GetValue(queue)).Reverse()];
    }

    /// <summary>
    /// Returns the first cell that two stacks share, or null. It walks both stacks in step, so its cost is proportional to the longer unshared part.
    /// </summary>
    private object? FirstShared(object? one, object? other)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        for (; one is not null || other is not null; (one, other) = (Below(one), Below(other)))
        {
            if (one is not null && !seen.Add(one)) return one;
            if (other is not null && !seen.Add(other)) return other;
        }

        return null;
    }

    private IEnumerable<ChangedItem> ItemsAbove(object? shared, object? stack)
    {
        for (; stack != shared && Below(stack) is { } rest; stack = rest) yield return new(null, head.GetValue(stack));
    }

    /// <summary>Returns the tail of a stack, or null for the empty stack.</summary>
    private object? Below(object? stack) => stack is null ? null : tail.GetValue(stack);
}
