using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Sql;

internal enum ResultFormat
{
    Table,
    Csv,
    Json,
}

/// <summary>Prints rows as they arrive. Each value is <see cref="DBNull"/>, a long, a double, a string or a byte array.</summary>
internal sealed class ResultPrinter(TextWriter output)
{
    /// <summary>A table's columns are as wide as their values in the first rows, unless one of those is longer than the limit.</summary>
    private const int MeasuredRowsMax = 1000, MeasuredCharactersMax = 1 << 20, WidthMax = 60;

    private readonly StringBuilder _text = new();

    private static readonly SearchValues<char> Delimiters = SearchValues.Create(",;\"\t\r\n");

    public ResultFormat Format { get; set; }

    public bool HasHeader { get; set; }

    public void Print(IReadOnlyList<string> columns, IEnumerable<object[]> rows)
    {
        try
        {
            if (Format == ResultFormat.Table) PrintTable(columns, rows);
            else if (Format == ResultFormat.Csv) PrintCsv(columns, rows);
            else PrintJson(columns, rows);
        }
        finally
        {
            Flush();
        }
    }

    /// <summary>Formats a number so that it reads back as the same value and type, as sqlite3 does.</summary>
    private static string NumberText(object number) => number switch
    {
        double.PositiveInfinity => "9e999",
        double.NegativeInfinity => "-9e999",
        double real when real.ToString(CultureInfo.InvariantCulture) is var text => text.AsSpan().ContainsAny('.', 'E') ? text : $"{text}.0",
        _ => ((long)number).ToString(CultureInfo.InvariantCulture),
    };

    private static string TableText(object value) => value switch
    {
        DBNull => "NULL",
        string text => ScreenText.Show(Encoding.UTF8.GetBytes(text)),
        byte[] blob => $"x'{Convert.ToHexStringLower(blob)}'",
        _ => NumberText(value),
    };

    /// <summary>A spreadsheet would run text that starts like a formula, so that text gets an apostrophe. Only NULL is an empty field without quotes.</summary>
    private static string CsvText(object value)
    {
        if (value is not string text) return value is DBNull ? "" : TableText(value);

        // EF Core stores a decimal as text, and a spreadsheet must still add up the negative ones.
        bool isNumber = decimal.TryParse(text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out _);
        if (isNumber && text is ['-', ..]) return text;
        if (text is ['\t' or '\r' or '\n', ..] || text.AsSpan().TrimStart() is ['=' or '+' or '-' or '@', ..]) text = $"'{text}";
        return text.Length == 0 || text.AsSpan().ContainsAny(Delimiters) ? $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : text;
    }

    private static string JsonText(object value) => value switch
    {
        DBNull => "null",
        string text => $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"",
        byte[] blob => $"\"{Convert.ToBase64String(blob)}\"",
        _ => NumberText(value),
    };

    private void PrintTable(IReadOnlyList<string> columns, IEnumerable<object[]> rows)
    {
        int[] widths = new int[columns.Count];
        List<object[]>? first = [];
        long count = 0, characters = 0;
        if (HasHeader) Measure([.. columns]);
        try
        {
            foreach (object[] row in rows)
            {
                count++;
                if (first is null)
                {
                    WriteRow(row);
                    continue;
                }

                first.Add(row);
                Measure(row);
                if (count == MeasuredRowsMax || characters > MeasuredCharactersMax) WriteFirst();
            }
        }
        finally
        {
            if (first is not null) WriteFirst();
        }

        if (HasHeader) WriteLine($"({count} {(count == 1 ? "row" : "rows")})");

        void Measure(object[] row)
        {
            for (int i = 0; i < row.Length; i++)
            {
                int length = TableText(row[i]).Length;
                (widths[i], characters) = (Math.Max(widths[i], Math.Min(length, WidthMax)), characters + length);
            }
        }

        void WriteFirst()
        {
            (List<object[]> measured, first) = (first, null);
            if (HasHeader) WriteRow([.. columns]);
            if (HasHeader) WriteLine(string.Join("-+-", widths.Select(static width => new string('-', width))));
            measured.ForEach(WriteRow);
        }

        void WriteRow(object[] row) => WriteLine(string.Join(" | ", row.Select((value, i) =>
            value is long or double ? TableText(value).PadLeft(widths[i]) : i < row.Length - 1 ? TableText(value).PadRight(widths[i]) : TableText(value))));
    }

    private void PrintCsv(IReadOnlyList<string> columns, IEnumerable<object[]> rows)
    {
        if (HasHeader) WriteLine(string.Join(',', columns.Select(CsvText)));
        foreach (object[] row in rows) WriteLine(string.Join(',', row.Select(CsvText)));
    }

    /// <summary>If the query fails, the array stays open, so that no program takes a part of the rows for all of them.</summary>
    private void PrintJson(IReadOnlyList<string> columns, IEnumerable<object[]> rows)
    {
        string[] names = [.. columns.Select(JsonText)];
        string? previous = null;
        _text.Append('[');
        foreach (object[] row in rows)
        {
            if (previous is not null) WriteLine($"{previous},");
            previous = $"{{{string.Join(',', row.Select((value, i) => $"{names[i]}:{JsonText(value)}"))}}}";
        }

        WriteLine($"{previous}]");
    }

    private void WriteLine(string line)
    {
        _text.Append(line).Append(output.NewLine);
        if (_text.Length > 16 << 10) Flush();
    }

    private void Flush()
    {
        string text = _text.ToString();
        _text.Clear();
        output.Write(text);
    }
}
