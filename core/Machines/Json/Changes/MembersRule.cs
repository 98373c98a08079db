using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Checks each member of a record separately. It is used for records that may be large.</summary>
/// <param name="members">The members that JSON restores. A member's rule is null if every value of its type can be saved.</param>
/// <param name="constructor">The rule for the constructor, or null if no constructor arguments are checked.</param>
internal sealed class MembersRule((JsonPropertyInfo Property, ValueRule? Rule)[] members, ConstructorRule? constructor) : ValueRule
{
    private readonly string[] _steps = Array.ConvertAll(members, static member => $".{StoredMembers.NameOf(member.Property)}");
    private readonly ValueRule?[] _rules = Array.ConvertAll(members, static member => member.Rule);

    /// <summary>Whether two members have the same rule, so that a command can move a value from one to the other.</summary>
    private readonly bool _allowsMoves = members.Select(static member => member.Rule).OfType<ValueRule>().CountBy(static rule => rule)
        .Any(static uses => uses.Value > 1);

    protected override Faults CheckChanged(object value, object? before, int depth)
    {
        if (depth >= RoundTrip.DepthMax) return Faults.TooDeep;
        Faults faults = default;
        object?[]? partners = _allowsMoves && before is not null ? MemberPairs.Find(_rules, CheckedMembersOf(before), CheckedMembersOf(value)) : null;
        for (int i = 0; i < members.Length; i++)
        {
            (JsonPropertyInfo property, ValueRule? rule) = members[i];
            bool rejectsNull = StoredMembers.RejectsNull(property);
            if ((rule is null && !rejectsNull) || !IsWritten(property, value, out object? member)) continue;
            object? old = partners is not null ? partners[i] : before is not null && IsWritten(property, before, out object? written) ? written : null;
            faults = faults.With(member is null && rejectsNull ? Faults.Of(" is null, and its type does not allow that")
                : rule?.Check(member, old, depth + 1) ?? default, _steps[i]);
        }

        return faults.With(constructor?.Check(value, before: null, depth) ?? default, "");
    }

    private static bool IsWritten(JsonPropertyInfo property, object owner, out object? member)
    {
        member = property.Get!(owner);
        return property.ShouldSerialize?.Invoke(owner, member) != false;
    }

    private object?[] CheckedMembersOf(object owner) =>
        Array.ConvertAll(members, member => member.Rule is not null && IsWritten(member.Property, owner, out object? written) ? written : null);
}
