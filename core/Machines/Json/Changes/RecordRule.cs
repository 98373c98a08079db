namespace DEngine.Core.StateMachine.Json;

/// <summary>Checks a record, class or struct. The serializer must know the value's exact type, and the rule for that type is then applied.</summary>
internal sealed class RecordRule(Type declared) : ValueRule
{
    /// <summary>The rules, by exact type. The dictionary is filled after this rule is created, because a type may be recursive.</summary>
    public Dictionary<Type, ValueRule> Kinds { get; } = [];

    protected override Faults CheckChanged(object value, object? before, int depth) => Kinds.TryGetValue(value.GetType(), out ValueRule? kind)
        ? kind.Check(value, before?.GetType() == value.GetType() ? before : null, depth)
        : Faults.Of($" is a {TypeFacts.NameOf(value.GetType())}. "
            + $"Put [JsonDerivedType(typeof({TypeFacts.NameOf(value.GetType())}), \"a-name\")] on {TypeFacts.NameOf(declared)}");
}
