using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Like <see cref="SharedTree"/>, for an <c>ImmutableQueue</c>. That is two stacks: items are pushed on the back one, and popped from the front one. When the
/// front one is empty, the back one is turned over into it.
/// </summary>
internal sealed class SharedQueue(FieldInfo back, FieldInfo front, FieldInfo head, FieldInfo tail)
{
    /// <summary>Null: the queue is not built as this knows it.</summary>
    [DynamicDependency(DynamicallyAccessedMemberTypes.NonPublicFields, typeof(ImmutableQueue<>))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.NonPublicFields, typeof(ImmutableStack<>))]
    public static SharedQueue? Of(Type queue) =>
        (TypeFacts.Of(queue).FieldNamed("_backwards"), TypeFacts.Of(queue).FieldNamed("_forwards")) is ({ } back, { } front)
        && (TypeFacts.Of(back.FieldType).FieldNamed("_head"), TypeFacts.Of(back.FieldType).FieldNamed("_tail")) is ({ } head, { } tail)
            ? new SharedQueue(back, front, head, tail)
            : null;

    /// <summary>The items outside the shared cells, each list in the order of its queue.</summary>
    public (List<ChangedItem> Before, List<ChangedItem> Now) Differences(object before, object now)
    {
        (object? sharedFront, object? sharedBack) =
            (FirstShared(front.GetValue(before), front.GetValue(now)), FirstShared(back.GetValue(before), back.GetValue(now)));
        return (OwnItems(before), OwnItems(now));

        List<ChangedItem> OwnItems(object queue) =>
            [.. ItemsAbove(sharedFront, front.GetValue(queue)), .. ItemsAbove(sharedBack, back.GetValue(queue)).Reverse()];
    }

    /// <summary>Goes down both stacks in step, so it takes as long as the longer unshared part.</summary>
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

    /// <summary>The empty stack has no tail.</summary>
    private object? Below(object? stack) => stack is null ? null : tail.GetValue(stack);
}
