using System.Diagnostics.CodeAnalysis;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Schema;

/// <summary>A list of node IDs, such as <c>[1, 2]</c>.</summary>
internal sealed class NodeIdsType : FieldType<IReadOnlyList<uint>>
{
    public override string Range => $"up to {MembersType.MembersMax} node IDs, such as [1, 2]";

    public override string Show(IReadOnlyList<uint> value) => $"[{string.Join(", ", value)}]";

    public override bool TryRead(TomlValue value, BindingScope scope, [MaybeNullWhen(false)] out IReadOnlyList<uint> result)
    {
        result = value is TomlArray { Items: { Count: <= MembersType.MembersMax } items } && items.All(
            item => item is TomlInteger { Value: > 0 and <= uint.MaxValue })
            ? [.. items.Select(item => (uint)((TomlInteger)item).Value)]
            : null;
        if (result is null) scope.Report(value.Position, value.ToString()!, Allowed);
        return result is not null;
    }

    /// <summary>Reads the list from text. Empty text is an empty list, because .NET's JSON provider turns an empty array into an empty string.</summary>
    public override bool TryReadText(string text, BindingScope scope, [MaybeNullWhen(false)] out IReadOnlyList<uint> result) =>
        base.TryReadText(text.Length == 0 ? "[]" : text, scope, out result);

    public override void Validate(IReadOnlyList<uint> value, BindingScope scope)
    {
        if (value.Count > MembersType.MembersMax || value.Contains(0u)) scope.Report(default, Show(value), Allowed);
    }
}
