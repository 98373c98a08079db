using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Loading;

/// <summary>Identifies the field that is being read, by its full path and the source of its values.</summary>
/// <param name="ledger">Collects the errors and notices.</param>
/// <param name="source">The name of the file or variable.</param>
/// <param name="hasLines">Whether the positions in values are lines of the source. Positions in a variable's text are not shown.</param>
/// <param name="path">The field's full path, or an empty string at the top level.</param>
internal sealed class BindingScope(ConfigurationDiagnostics ledger, string source, bool hasLines, string path)
{
    public ConfigurationDiagnostics Diagnostics { get; } = ledger;

    public string Path { get; } = path;

    public BindingScope Field(string name) => new(Diagnostics, source, hasLines, Path.Length == 0 ? name : $"{Path}.{name}");

    public BindingScope Item(int index) => new(Diagnostics, source, hasLines, $"{Path}[{index}]");

    public void RecordOrigin(TomlPosition position) => Diagnostics.RecordOrigin(Path, OriginAt(position));

    public void Report(TomlPosition position, string found, string allowed)
    {
        Diagnostics.MarkUnusable(Path);
        Diagnostics.Report(OriginAt(position), Path, found, allowed);
    }

    private ConfigurationOrigin OriginAt(TomlPosition position) => new(source, hasLines ? position.Line : null);
}
