using System.Globalization;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>
/// Reads the words of one line from left to right. Unexpected input throws a <see cref="ScenarioSyntaxException"/> that says what was expected.
/// </summary>
internal sealed class Words
{
    private readonly string _file;
    private readonly string[] _words;
    private int _next;

    public Words(string file, int line, string text)
    {
        _file = file;
        Line = line;
        _words = WithoutComment(text).Replace(", ", " , ", StringComparison.Ordinal).Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
    }

    public int Line { get; }

    public bool IsEmpty => _words.Length == 0;

    public bool AtEnd => _next == _words.Length;

    /// <summary>The next unread word, or an empty string at the end of the line.</summary>
    public string Peek => AtEnd ? "" : _words[_next];

    public string Next(string what) => AtEnd ? throw SyntaxError($"{what} is missing at the end of the line") : _words[_next++];

    /// <summary>Consumes the next word if it equals the given one, and returns whether it did.</summary>
    public bool Skip(string word)
    {
        if (Peek != word) return false;
        _next++;
        return true;
    }

    /// <summary>Moves back to the first word.</summary>
    public void Rewind() => _next = 0;

    /// <summary>Moves back by one word.</summary>
    public void Back() => _next--;

    public Words Expect(string word)
    {
        if (!Skip(word)) throw SyntaxError(AtEnd ? $"'{word}' is missing at the end of the line" : $"expected '{word}', but found '{Peek}'");
        return this;
    }

    public List<string> Rest()
    {
        var rest = _words[_next..].ToList();
        _next = _words.Length;
        return rest;
    }

    public void End()
    {
        if (!AtEnd) throw SyntaxError($"unexpected '{Peek}'; the line should end before it");
    }

    public ScenarioSyntaxException SyntaxError(string message) => new(_file, Line, message);

    public TimeSpan Time(string what)
    {
        string word = Next(what);
        return Language.Times.TryRead(word, out TimeSpan time)
            ? time
            : throw SyntaxError($"'{word}' is not a valid time; write {what} as a number with s, ms or us, such as 150ms");
    }

    /// <summary>Reads an optional <c>for TIME</c> clause. Without the clause, the duration is forever.</summary>
    public TimeSpan For() => Skip("for") ? Time("the time after 'for'") : Lasting.Forever;

    public long Number(string what, long min, long max)
    {
        string word = Next(what);
        bool reads = long.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number);
        return reads && number >= min && number <= max ? number : throw SyntaxError($"invalid {what}: '{word}' is not a whole number from {min} to {max}");
    }

    public double Fraction(string what, double max)
    {
        string word = Next(what);
        bool reads = double.TryParse(word, NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out double number);
        return reads && number <= max ? number : throw SyntaxError($"invalid {what}: '{word}' is not a number from 0 to {max}");
    }

    /// <summary>Reads a node name, such as n1, and returns its zero-based position.</summary>
    public int Node(RunPlan plan) => Node(plan, Next("a node, such as n1,"));

    public int Node(RunPlan plan, string word) => Position(word, 'n') is { } position && position >= 1 && position <= plan.NodeCount
        ? position - 1
        : throw SyntaxError($"'{word}' is not a node; the nodes are n1 to n{plan.NodeCount}");

    /// <summary>Parses a client name, such as c0.</summary>
    public int Client(RunPlan plan, string word) => Position(word, 'c') is { } position && position < plan.Workload.ClientCount
        ? position
        : throw SyntaxError(plan.Workload.ClientCount == 0
            ? $"'{word}' is not a client; set 'clients' to 1 or more"
            : $"'{word}' is not a client; the clients are c0 to c{plan.Workload.ClientCount - 1}");

    /// <summary>Parses the two ends of a link such as n1&gt;n2. Clients have the positions after those of the nodes.</summary>
    public (int From, int To) Ends(RunPlan plan, string word)
    {
        string[] ends = word.Split('>');
        if (ends.Length != 2) throw SyntaxError($"'{word}' is not a link; write a link as n1>n2");
        return (EndOf(plan, ends[0]), EndOf(plan, ends[1]));
    }

    public Link Link(RunPlan plan, string word)
    {
        (int from, int to) = Ends(plan, word);
        if (from == to || from >= plan.NodeCount || to >= plan.NodeCount) throw SyntaxError($"'{word}' is not a link between two nodes");
        return new Link(from, to);
    }

    /// <summary>Reads one or more links between nodes. <c>n1&lt;&gt;n2</c> stands for both directions.</summary>
    public List<Link> Links(RunPlan plan)
    {
        var links = new List<Link>();
        while (Peek.Contains('>', StringComparison.Ordinal))
        {
            string word = Next("a link");
            string[] both = word.Split("<>");
            if (both.Length == 2)
            {
                links.Add(Link(plan, $"{both[0]}>{both[1]}"));
                links.Add(Link(plan, $"{both[1]}>{both[0]}"));
            }
            else
            {
                links.Add(Link(plan, word));
            }
        }

        return links.Count > 0 ? links : throw SyntaxError($"expected a link such as n1>n2 {(AtEnd ? "at the end of the line" : $"instead of '{Peek}'")}");
    }

    /// <summary>Reads a repetition count, such as x3.</summary>
    public int Times()
    {
        string word = Next("a count, such as x3,");
        bool reads = int.TryParse(word.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out int number) && word[0] == 'x';
        return reads && number is > 0 and <= 100_000
            ? number
            : throw SyntaxError($"'{word}' is not a valid count; write a count as x3");
    }

    public MessageKind Kind()
    {
        string word = Next("a kind of message, such as AppendRequest,");
        return Enum.TryParse(word, ignoreCase: true, out MessageKind kind) && Enum.IsDefined(kind)
            ? kind
            : throw SyntaxError($"'{word}' is not a kind of message; expected one of {string.Join(", ", Enum.GetNames<MessageKind>())}");
    }

    public static bool IsClient(string word) => Position(word, 'c') is not null;

    /// <summary>
    /// Removes the comment from a line. A comment starts with a # at the beginning of a word, unless a digit follows, as in the frame number #12.
    /// </summary>
    private static string WithoutComment(string text)
    {
        for (int i = text.IndexOf('#', StringComparison.Ordinal); i >= 0; i = text.IndexOf('#', i + 1))
        {
            bool beginsWord = i == 0 || char.IsWhiteSpace(text[i - 1]);
            bool isNumber = i + 1 < text.Length && char.IsAsciiDigit(text[i + 1]);
            if (beginsWord && !isNumber) return text[..i];
        }

        return text;
    }

    private int EndOf(RunPlan plan, string word) => IsClient(word) ? plan.NodeCount + Client(plan, word) : Node(plan, word);

    private static int? Position(string word, char letter) =>
        word.Length > 1 && word[0] == letter && int.TryParse(word.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : null;
}
