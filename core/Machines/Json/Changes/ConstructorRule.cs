using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Checks that a record's constructor accepts the record's members and keeps them unchanged. A restore passes them to the constructor, which a <c>with</c>
/// expression does not call.
/// </summary>
/// <param name="constructor">The constructor that the serializer calls.</param>
/// <param name="parameters">The members that the constructor takes, in parameter order.</param>
/// <param name="rules">The JSON rules of the state.</param>
internal sealed class ConstructorRule(ConstructorInfo constructor, JsonPropertyInfo[] parameters, JsonRules rules) : ValueRule
{
    protected override Faults CheckChanged(object value, object? before, int depth)
    {
        try
        {
            object?[] members = new object?[parameters.Length];
            for (int i = 0; i < members.Length; i++) members[i] = parameters[i].Get!(value);
            object copy = constructor.Invoke(BindingFlags.DoNotWrapExceptions, binder: null, members, culture: null);
            for (int i = 0; i < members.Length; i++)
            {
                object? kept = parameters[i].Get!(copy);
                if (!IsSame(members[i], kept) && new ValueComparison("", rules).OfValues(members[i], kept) is not null)
                    return Faults.Of($".{StoredMembers.NameOf(parameters[i])} would be changed "
                        + $"by the constructor of {TypeFacts.NameOf(value.GetType())}, which a restore calls");
            }

            return default;
        }
        catch (Exception failure) when (CommandFailures.IsDeterministic(failure))
        {
            return Faults.Of($" is refused by the constructor of {TypeFacts.NameOf(value.GetType())}, which a restore calls: {failure.Message.TrimEnd('.')}");
        }
    }
}
