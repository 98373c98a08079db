using System.Text;
using System.Text.RegularExpressions;
using Tomlyn;
using Tomlyn.Parsing;
using Tomlyn.Syntax;

namespace DEngine.Configuration.Toml;

/// <summary>Parses and validates a text with Tomlyn, and converts its syntax tree into tables whose keys and values record their positions.</summary>
internal static partial class TomlReader
{
    /// <summary>
    /// The maximum number of parts in a dotted key. Together with Tomlyn's limit on nested brackets, it bounds the depth of the tree, and therefore stack use.
    /// No field's path has even a third as many parts.
    /// </summary>
    private const int KeyPartsMax = 16;

    private const int MessageCharactersMax = 160;

    /// <summary>Tomlyn rejects U+FFFD, which TOML allows and editors leave in comments, so it is replaced with a noncharacter before parsing.</summary>
    private const char Replacement = '\uFFFD', StandIn = '\uFDD0';

    public static TomlDocument Read(byte[] bytes)
    {
        try
        {
            return Read(TextInput.Decode(bytes));
        }
        catch (DecoderFallbackException) when (bytes is [0xFE or 0xFF, ..])
        {
            return Unreadable(new TomlError(new(1, 1), "bytes that do not match the byte order mark", "UTF-8 text; the file may be truncated"));
        }
        catch (DecoderFallbackException)
        {
            // The exception's index is relative to the reader's buffer.
            ReadOnlySpan<char> before = Encoding.UTF8.GetString(bytes).Split(Replacement)[0];
            TomlPosition position = new(before.Count('\n') + 1, before.Length - before.LastIndexOf('\n'));
            return Unreadable(new TomlError(position, "a byte that is not valid UTF-8", "UTF-8 text; save the file as UTF-8"));
        }
    }

    public static TomlDocument Read(string text)
    {
        // Tomlyn misreads a line continuation that is followed by blanks or CR, and throws if the text ends with a backslash.
        text = ContinuedLine().Replace(text.Replace("\r\n", "\n", StringComparison.Ordinal), "\\\n") + (text.EndsWith('\n') ? "" : "\n");
        try
        {
            string parsed = text.Replace(Replacement, StandIn);
            DocumentSyntax document = SyntaxParser.Parse(parsed, validate: false);
            if (FirstErrorOf(document) is { } error) return Unreadable(Describe(error, document, text));
            if (document.Descendants().OfType<KeySyntax>().FirstOrDefault(key => key.DotKeys.ChildrenCount >= KeyPartsMax) is { } deep)
                return Unreadable(new TomlError(PositionOf(deep.Span), "a key with too many dots", $"at most {KeyPartsMax} parts"));

            // Validation is a separate pass, because its messages must not be shown. They quote the earlier definition, which may contain the cluster secret.
            return FirstErrorOf(SyntaxParser.Parse(parsed, validate: true)) is { } duplicate
                ? Unreadable(new TomlError(PositionOf(duplicate.Span), "a key or table that is already defined", "one definition of each key and table"))
                : new TomlDocument(ReadRoot(document), Error: null);
        }
        catch (TomlException)
        {
            return Unreadable(new TomlError(null, "brackets nested too deeply", "at most 64 levels of nested arrays and tables"));
        }
    }

    /// <summary>
    /// Reads a single value as an override gives it, such as <c>[{ id = 1, address = "…" }]</c>. Returns null if the text is not exactly one valid value.
    /// </summary>
    public static TomlValue? ReadValue(string text) => Read($"value = {text}").Root.Entries is [var only] ? only.Value : null;

    private static TomlDocument Unreadable(TomlError error) => new(new TomlTable(default), error);

    private static TomlPosition PositionOf(SourceSpan span) => new(span.Start.Line + 1, span.Start.Column + 1);

    private static DiagnosticMessage? FirstErrorOf(DocumentSyntax document) =>
        document.Diagnostics.MinBy(error => (error.Span.Start.Line, error.Span.Start.Column));

    private static TomlTable ReadRoot(DocumentSyntax document)
    {
        TomlTable root = Fill(new TomlTable(new TomlPosition(1, 1)), document.KeyValues);
        foreach (TableSyntaxBase section in document.Tables)
        {
            TomlKey[] path = ReadKey(section.Name!);
            if (section is TableArraySyntax)
            {
                (TomlTable parent, TomlKey last) = (root.Open(path[..^1]), path[^1]);
                TomlArray array = parent.Find(last.Name)?.Value as TomlArray ?? parent.Add(last, new TomlArray(last.Position));
                array.Items.Add(new TomlTable(last.Position));
            }

            _ = Fill(root.Open(path), section.Items);
        }

        return root;
    }

    private static TomlTable Fill(TomlTable table, IEnumerable<KeyValueSyntax> statements)
    {
        foreach (KeyValueSyntax statement in statements)
        {
            TomlKey[] path = ReadKey(statement.Key!);
            _ = table.Open(path[..^1]).Add(path[^1], ReadValue(statement.Value!));
        }

        return table;
    }

    private static TomlKey[] ReadKey(KeySyntax key) =>
    [
        .. from part in key.DotKeys.Select(item => item.Key).Prepend(key.Key)
           select new TomlKey(part is StringValueSyntax quoted ? TextOf(quoted) : ((BareKeySyntax)part).Key!.Text!, PositionOf(part.Span)),
    ];

    private static TomlValue ReadValue(ValueSyntax value)
    {
        TomlPosition position = PositionOf(value.Span);
        return value switch
        {
            ArraySyntax array => new TomlArray(position) { Items = [.. array.Items.Select(item => ReadValue(item.Value!))] },
            InlineTableSyntax inline => Fill(new TomlTable(position), inline.Items.Select(item => item.KeyValue!)),
            StringValueSyntax text => new TomlString(position, TextOf(text)),
            IntegerValueSyntax integer => new TomlInteger(position, integer.Value),
            BooleanValueSyntax boolean => new TomlBoolean(position, boolean.Value),
            _ => new TomlUnusedKind(position, (value as FloatValueSyntax)?.Token?.Text ?? ((DateTimeValueSyntax)value).Token!.Text!),
        };
    }

    private static string TextOf(StringValueSyntax text) => (text.Value ?? "").Replace(StandIn, Replacement);

    private static TomlError Describe(DiagnosticMessage error, DocumentSyntax document, string text)
    {
        string[] lines = text.Split('\n');
        string allowed = $"TOML 1.1 ({TomlText.Bare(error.Message, MessageCharactersMax)})";
        if (error.Span.Start.Line >= lines.Length - 1)
            return new TomlError(new TomlPosition(lines.Length - 1, lines[^2].Length + 1), "the end of the file", allowed);

        // Both the line and the parser's message could reveal the cluster secret, which cannot be recognized in another encoding.
        (string line, TomlPosition position) = (lines[error.Span.Start.Line], PositionOf(error.Span));
        if (line.Contains('\0', StringComparison.Ordinal)) return new TomlError(position, "a zero byte", "UTF-8 text; save the file as UTF-8");
        ArraySyntax? open = document.Descendants().OfType<ArraySyntax>()
            .FirstOrDefault(array => array.CloseBracket?.Text != "]" && array.Span.Start.Line < error.Span.Start.Line);
        string hint = TomlHints.For(line, open?.Span.Start.Line + 1);
        return SecretStatement().IsMatch(line)
            ? new TomlError(position, "an invalid line with a secret", $"secret = \"SECRET\"{hint}")
            : new TomlError(position, string.IsNullOrWhiteSpace(line) ? "an empty line" : TomlText.Bare(line.Trim()), allowed + hint);
    }

    [GeneratedRegex(@"secret[""']?[\s=:]", RegexOptions.IgnoreCase)]
    private static partial Regex SecretStatement();

    [GeneratedRegex(@"\\[ \t]+\n")]
    private static partial Regex ContinuedLine();
}
