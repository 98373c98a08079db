namespace DEngine.Core.StateMachine.Json;

/// <summary>For a record, class or struct: JSON must know its exact type, and that type has a rule of its own.</summary>
internal sealed class RecordRule(Type declared) : ValueRule
{
    /// <summary>By the exact type. It is filled after the rule is made, because a type may hold itself.</summary>
    public Dictionary<Type, ValueRule> Kinds { get; } = [];

    protected override Faults CheckChanged(object value, object? before, int depth) => Kinds.TryGetValue(value.GetType(), out ValueRule? kind)
        ? kind.Check(value, before?.GetType() == value.GetType() ? before : null, depth)
        : Faults.Of($" is a {TypeFacts.NameOf(value.GetType())}. "
            + $"Put [JsonDerivedType(typeof({TypeFacts.NameOf(value.GetType())}), \"a-name\")] on {TypeFacts.NameOf(declared)}");
}
