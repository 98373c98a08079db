using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using Tomlyn;
using Tomlyn.Parsing;
using Tomlyn.Syntax;

namespace DEngine.Configuration.Toml;

/// <summary>
/// Converts Tomlyn's syntax tree into tables whose keys and values record their positions. Only Tomlyn's first error is reported, because the others mostly
/// follow from it. Statements without syntax errors are still read, so that configuration errors in them are reported too.
/// </summary>
internal sealed partial class TomlReader
{
    /// <summary>
    /// The maximum number of parts in a dotted key. Together with Tomlyn's limit on nested brackets, it bounds the depth of the tree, and therefore stack use.
    /// No field's path has even a third as many parts.
    /// </summary>
    private const int KeyPartsMax = 16;

    private const int ErrorsMax = 100;
    private const int MessageCharactersMax = 160;

    /// <summary>Tomlyn rejects U+FFFD, which TOML allows and editors leave in comments, so it is replaced with a noncharacter before parsing.</summary>
    private const char Replacement = '\uFFFD', StandIn = '\uFDD0';

    private readonly string _text;
    private readonly bool _hasStandIns;
    private readonly List<TomlError> _errors = [];
    private readonly TomlTableBuilder _tables;
    private HashSet<int> _brokenLines = [];
    private TomlPosition _firstError;
    private bool _isFirstErrorAhead = true;
    private bool _isIncomplete;

    private TomlReader(string text)
    {
        _text = text;
        _hasStandIns = text.Contains(Replacement, StringComparison.Ordinal);
        _tables = new TomlTableBuilder(_errors);
    }

    /// <summary>Reads UTF-8, or UTF-16 as Windows PowerShell writes it; each with or without a byte order mark.</summary>
    public static TomlDocument Read(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [0xFF, 0xFE, 0, 0, ..] or [0, 0, 0xFE, 0xFF, ..] => Unreadable(new TomlError(null, "a file in UTF-32", "UTF-8 text; save the file as UTF-8")),
        [0xFF, 0xFE, ..] or [not 0, 0, not 0, 0, ..] => ReadUtf16(bytes, isBigEndian: false),
        [0xFE, 0xFF, ..] or [0, not 0, 0, not 0, ..] => ReadUtf16(bytes, isBigEndian: true),
        _ => ReadUtf8(bytes.StartsWith(Encoding.UTF8.Preamble) ? bytes[Encoding.UTF8.Preamble.Length..] : bytes),
    };

    private static TomlDocument ReadUtf16(ReadOnlySpan<byte> bytes, bool isBigEndian)
    {
        try
        {
            return Read(new UnicodeEncoding(isBigEndian, byteOrderMark: false, throwOnInvalidBytes: true).GetString(bytes).TrimStart('\uFEFF'));
        }
        catch (DecoderFallbackException)
        {
            return Unreadable(new TomlError(null, "a UTF-16 file that is truncated or mixed with another encoding", "UTF-8 text; save the file as UTF-8"));
        }
    }

    private static TomlDocument ReadUtf8(ReadOnlySpan<byte> utf8)
    {
        Span<char> text = new char[utf8.Length];
        if (Utf8.ToUtf16(utf8, text, out int read, out int written, replaceInvalidSequences: false) == OperationStatus.Done)
            return Read(text[..written].ToString());

        TomlPosition position = new(text[..written].Count('\n') + 1, written - text[..written].LastIndexOf('\n'));
        return Unreadable(new TomlError(position, $"the byte 0x{utf8[read]:X2}, which is not valid UTF-8", "UTF-8 text"));
    }

    public static TomlDocument Read(string text)
    {
        // Tomlyn misreads a line continuation that is followed by blanks or CR, and throws if the text ends with a backslash.
        text = ContinuedLine().Replace(text.Replace("\r\n", "\n", StringComparison.Ordinal), "\\\n") + (text.EndsWith('\n') ? "" : "\n");
        try
        {
            // Tomlyn's validation quotes a whole table for each duplicate of it, which takes gigabytes for a malicious file. TomlTableBuilder detects
            // duplicates instead.
            return new TomlReader(text).ReadDocument(SyntaxParser.Parse(text.Replace(Replacement, StandIn), validate: false));
        }
        catch (TomlException)
        {
            return Unreadable(new TomlError(null, "brackets nested too deeply", "at most 64 levels of nested arrays and tables"));
        }
    }

    /// <summary>
    /// Reads a single value as an override gives it, such as <c>[{ id = 1, address = "…" }]</c>. Returns null if the text is not exactly one valid value.
    /// </summary>
    public static TomlValue? ReadValue(string text) => Read($"value = {text}") is { Errors: [], Root.Entries: [var only] } ? only.Value : null;

    private static TomlDocument Unreadable(TomlError error) => new(new TomlTableBuilder([]).Root, [error], IsIncomplete: true);

    private static TomlPosition PositionOf(SourceSpan span) => new(span.Start.Line + 1, span.Start.Column + 1);

    private TomlDocument ReadDocument(DocumentSyntax document)
    {
        _brokenLines = [.. document.Diagnostics.Select(error => error.Span.Start.Line)];
        if (document.Diagnostics.MinBy(error => PositionOf(error.Span)) is { } first)
        {
            _firstError = PositionOf(first.Span);
            ArraySyntax? open = document.Descendants().OfType<ArraySyntax>()
                .FirstOrDefault(array => MayBeUnclosed(array) && array.Span.Start.Line < first.Span.Start.Line);
            _errors.Add(Describe(first, open?.Span.Start.Line + 1));
        }

        ReadSection(document.KeyValues, _tables.Root);
        foreach (TableSyntaxBase section in document.Tables)
        {
            if (IsBroken(section.Span.Start.Line, section.Span.Start.Line) || ReadKey(section.Name) is not { } path)
                (_isIncomplete, _isFirstErrorAhead) = (true, false);
            else
                ReadSection(section.Items, section is TableArraySyntax ? _tables.OpenElement(path) : _tables.OpenTable(path));
        }

        _isIncomplete |= _brokenLines.Count > (_isFirstErrorAhead ? 0 : 1);
        return new TomlDocument(_tables.Root, [.. _errors.Take(ErrorsMax)], _isIncomplete);
    }

    private void ReadSection(SyntaxList<KeyValueSyntax> statements, TomlTable table)
    {
        foreach (KeyValueSyntax statement in statements)
        {
            if (!IsBroken(statement.Span.Start.Line, statement.Span.End.Line))
            {
                Define(table, statement);
                continue;
            }

            // After the first error, what looks like a key may be part of a value.
            if (_isFirstErrorAhead && PositionOf(statement.Span).CompareTo(_firstError) < 0 && ReadKey(statement.Key) is { } path)
                _tables.Define(table, path, new TomlInvalid(path[^1].Position));
            else
                _isIncomplete = true;
            _isFirstErrorAhead = false;

            if (MayBeUnclosed(statement.Value))
            {
                _isIncomplete = true;
                return;
            }
        }
    }

    /// <summary>Whether a broken value may have swallowed statements, or left lines behind that only look like statements.</summary>
    private static bool MayBeUnclosed(ValueSyntax? value) => value switch
    {
        ArraySyntax array => array.CloseBracket?.Text != "]",
        StringValueSyntax text => text.Span.End.Line > text.Span.Start.Line,
        _ => value is InlineTableSyntax,
    };

    private bool IsBroken(int firstLine, int lastLine) =>
        _brokenLines.Count > 0 && Enumerable.Range(firstLine, Math.Max(1, lastLine - firstLine + 1)).Any(_brokenLines.Contains);

    private void Define(TomlTable table, KeyValueSyntax statement)
    {
        if (ReadKey(statement.Key) is { } path)
            _tables.Define(table, path, ReadValue(statement.Value, path[^1].Position));
    }

    private List<TomlKey>? ReadKey(KeySyntax? key)
    {
        List<TomlKey> path = [];
        foreach (BareKeyOrStringValueSyntax? part in key?.DotKeys.Select(item => item.Key).Prepend(key.Key) ?? [null])
        {
            string? name = part is StringValueSyntax quoted ? TextOf(quoted) : (part as BareKeySyntax)?.Key?.Text;
            if (path.Count == KeyPartsMax)
                _errors.Add(new TomlError(path[0].Position, "a key with too many dots", $"at most {KeyPartsMax} parts"));
            if (part is null || name is null || path.Count == KeyPartsMax)
            {
                _isIncomplete = true;
                return null;
            }
            path.Add(new TomlKey(name, PositionOf(part.Span)));
        }
        return path;
    }

    private TomlValue ReadValue(ValueSyntax? value, TomlPosition near)
    {
        TomlPosition position = value is null ? near : PositionOf(value.Span);
        switch (value)
        {
            case ArraySyntax items:
                TomlArray array = new(position, isArrayOfTables: false);
                foreach (ArrayItemSyntax item in items.Items)
                    array.Add(ReadValue(item.Value, position));
                return array;
            case InlineTableSyntax inline:
                TomlTable table = new(position, TomlTableOrigin.Inline);
                foreach (KeyValueSyntax statement in inline.Items.Select(item => item.KeyValue).OfType<KeyValueSyntax>())
                    Define(table, statement);
                return table;
            case StringValueSyntax text:
                return new TomlString(position, TextOf(text));
            case IntegerValueSyntax integer:
                return new TomlInteger(position, integer.Value);
            case BooleanValueSyntax boolean:
                return new TomlBoolean(position, boolean.Value);
            case FloatValueSyntax { Token.Text: { } written }:
                return new TomlUnusedKind(position, "a float", written);
            case DateTimeValueSyntax { Token.Text: { } written }:
                return new TomlUnusedKind(position, "a date or time", written);
            default:
                return new TomlInvalid(position);
        }
    }

    private string TextOf(StringValueSyntax text) => _hasStandIns ? (text.Value ?? "").Replace(StandIn, Replacement) : text.Value ?? "";

    private TomlError Describe(DiagnosticMessage error, int? openArrayLine)
    {
        string[] lines = _text.Split('\n');
        string allowed = $"TOML 1.1 ({TomlText.Bare(error.Message, MessageCharactersMax)})";
        if (error.Span.Start.Line >= lines.Length - 1)
            return new TomlError(new TomlPosition(lines.Length - 1, lines[^2].Length + 1), "the end of the file", allowed);

        string line = lines[error.Span.Start.Line].Trim();
        string hint = TomlHints.For(lines[error.Span.Start.Line], openArrayLine);

        // Both the line and the parser's message could reveal the cluster secret.
        if (SecretStatement().IsMatch(line)) return new TomlError(PositionOf(error.Span), "an invalid line with a secret", $"secret = \"SECRET\"{hint}");
        return new TomlError(PositionOf(error.Span), line.Length == 0 ? "an empty line" : TomlText.Bare(line), allowed + hint);
    }

    [GeneratedRegex(@"secret[""']?[\s=:]", RegexOptions.IgnoreCase)]
    private static partial Regex SecretStatement();

    [GeneratedRegex(@"\\[ \t]+\n")]
    private static partial Regex ContinuedLine();
}
