using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Describes how to write the state so that it has the same bytes as in the release whose members the cluster compares. This release may have added members,
/// reordered them, or made them optional.
/// </summary>
/// <param name="members">The place of each member of this release, or null for a member that the cluster does not compare.</param>
internal sealed class StateLayout(Dictionary<(Type Owner, string Name), StateLayout.Place?> members)
{
    private JsonTypeInfo? _contract;

    /// <summary>Returns the state's contract with this layout. It is only for hashing, because what it writes may not be readable.</summary>
    public JsonTypeInfo<T> ApplyTo<T>(JsonTypeInfo<T> state)
    {
        if (_contract is JsonTypeInfo<T> known) return known;
        var options = new JsonSerializerOptions(state.Options) { TypeInfoResolver = state.Options.TypeInfoResolver!.WithAddedModifier(Arrange) };
        options.MakeReadOnly();
        return (JsonTypeInfo<T>)(_contract = options.GetTypeInfo<T>());
    }

    private void Arrange(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (!members.TryGetValue((type.Type, property.Name), out Place? place)) continue;
            property.Order = place?.Order ?? 0;
            if (place is null) property.ShouldSerialize = static (_, _) => false;
            else if (place.WritesDefault) property.ShouldSerialize = static (_, _) => true;
        }
    }

    /// <param name="Order">The member's position among all compared members.</param>
    /// <param name="WritesDefault">Whether the member is optional only in this release, so that its default value has to be written.</param>
    internal sealed record Place(int Order, bool WritesDefault);
}
