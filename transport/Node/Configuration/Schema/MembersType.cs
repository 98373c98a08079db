using System.Diagnostics.CodeAnalysis;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Schema;

/// <summary><c>[{ id, address, role, status }, …]</c>.</summary>
internal sealed class MembersType : FieldType<IReadOnlyList<ClusterMember>>
{
    /// <summary>The maximum number of members. It is more than quorum protocols are run with in practice, and is not a recommendation.</summary>
    public const int MembersMax = 101;

    public const string Example = "{ id = 1, address = \"127.0.0.1:9081\" }";

    public override string Range => $"1 to {MembersMax} members such as {Example}";

    public override string Show(IReadOnlyList<ClusterMember> value) =>
        $"[{string.Join(", ", value.Select(m => $"{{ id = {m.Id}, address = {TomlText.Quote(m.Address)} }}"))}]";

    /// <summary>
    /// Reads the list of members. An invalid member keeps its position, with ID 0 or an empty address where that field could not be read, so that the
    /// cross-member checks can still examine the rest.
    /// </summary>
    public override bool TryRead(TomlValue value, BindingScope scope, [MaybeNullWhen(false)] out IReadOnlyList<ClusterMember> result)
    {
        result = null;
        if (value is not TomlArray array || array.Items.Count is 0 or > MembersMax)
        {
            string found = value is TomlArray { Items.Count: > 0 and var count } ? $"{count} members" : value.ToString()!;
            scope.Report(value.Position, found, Allowed);
            return false;
        }

        List<ClusterMember> members = [];
        for (int i = 0; i < array.Items.Count; i++)
        {
            BindingScope item = scope.Item(i);
            ClusterMember member = new();
            if (array.Items[i] is TomlTable table)
                ConfigurationBinder.Bind(ConfigurationSchema.MemberFields, table, member, item);
            else
                item.Report(array.Items[i].Position, array.Items[i].ToString()!, Example);
            members.Add(member);
        }
        result = members;
        return true;
    }

    public override void Validate(IReadOnlyList<ClusterMember> value, BindingScope scope)
    {
        if (value.Count is 0 or > MembersMax)
            scope.Report(default, $"{value.Count} members", Allowed);
        for (int i = 0; i < value.Count; i++)
            ConfigurationBinder.Validate(ConfigurationSchema.MemberFields, value[i], scope.Item(i));
    }
}
