using System.Text;
using DEngine.Sqlite;

namespace DEngine.Server.CommandLine.Sql;

/// <summary>A statement or a shell command of a script.</summary>
/// <param name="Text">The text, without a final semicolon.</param>
/// <param name="Line">The line on which it begins, starting at 1.</param>
internal readonly record struct ScriptPart(string Text, int Line);

/// <summary>Splits input into statements as it arrives, so that a script can have any length, and a prompt runs each statement when it is complete.</summary>
/// <param name="input">The input.</param>
/// <param name="prompt">Told before each line whether a statement is incomplete. Null for a script, whose last statement needs no semicolon.</param>
internal sealed class ScriptReader(TextReader input, Action<bool>? prompt = null)
{
    /// <summary>No node accepts a statement of this length, so more input means that a quote or a comment is not closed.</summary>
    private const int StatementLengthMax = 64 << 20;

    private readonly StringBuilder _pending = new();
    private volatile bool _discards;

    public static bool IsShellCommand(string text) => text.AsSpan().TrimStart() is ['.' or '\\', ..];

    /// <summary>Discards the incomplete statement before the next line is added. Any thread can call it.</summary>
    public void Discard() => _discards = true;

    /// <exception cref="CommandFailedException">The input is not text, or a statement does not end.</exception>
    public IEnumerable<ScriptPart> Read()
    {
        for (int number = 1, start = 1; ; number++)
        {
            _discards = false;
            prompt?.Invoke(_pending.Length > 0);
            string? line = ReadLine(number);

            // An unfinished statement must not run because its author leaves, since it may still lack its WHERE clause.
            if (prompt is not null && (line is null || IsQuit(line, isContinuation: _pending.Length > 0))) yield break;
            if (_discards) _pending.Clear();
            if (_pending.Length == 0) start = number;
            if (line is not null && _pending.Length == 0 && IsShellCommand(line))
            {
                yield return new ScriptPart(line.Trim().TrimEnd(';'), number);
                continue;
            }

            _pending.Append(line).Append('\n');
            if (line is not null && !MayEndStatement(line, isFirst: start == number)) continue;

            // The marker is a statement of its own only if the text before it is complete.
            string text = _pending.ToString();
            List<(int Start, int End)> statements =
                [.. SqlTokenizer.ReadStatements(line is null ? text : $"{text}marker").Select(static tokens => (tokens[0].Start, tokens[^1].End))];
            if (line is not null && (statements is [] || statements[^1].Start != text.Length)) continue;
            _pending.Clear();
            int counted = 0;
            foreach ((int from, int to) in statements.Where(statement => statement.Start < text.Length))
            {
                (start, counted) = (start + text.AsSpan(counted..from).Count('\n'), from);
                yield return new ScriptPart(text[from..to], start);
            }

            if (line is null) yield break;
        }
    }

    private static bool IsQuit(string line, bool isContinuation) =>
        line.Trim().TrimEnd(';') is var word && (word is @"\q" || (!isContinuation && word is "quit" or "exit"));

    /// <summary>Checking the whole pending text after every line would take quadratic time. A line without tokens may be, or may end, a comment.</summary>
    private static bool MayEndStatement(string line, bool isFirst) =>
        line.AsSpan().TrimEnd() is [.., ';'] or [.., '*', '/']
        || (SqlTokenizer.Read(line).LastOrDefault() is var last && (last.Is(';') || (isFirst && last == default)));

    /// <summary>Unlike <see cref="TextReader.ReadLine"/>, it keeps a carriage return that does not end a line, which is part of a value.</summary>
    private string? ReadLine(int number)
    {
        var line = new StringBuilder();
        try
        {
            for (int next; (next = input.Read()) != '\n'; line.Append((char)next))
            {
                if (next < 0) return line.Length > 0 ? line.ToString() : null;
                if (_pending.Length + line.Length > StatementLengthMax)
                    throw new CommandFailedException(ExitCode.No, $"line {number}: the statement is too long; check that its quotes and comments are closed");
            }
        }
        catch (DecoderFallbackException)
        {
            throw new CommandFailedException(ExitCode.UsageError, $"the input is not valid UTF-8 on or after line {number}; save the script as UTF-8");
        }

        return line.ToString(0, line.Length > 0 && line[^1] == '\r' ? line.Length - 1 : line.Length);
    }
}
