using System.Text;
using System.Text.Unicode;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Shared;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Server.CommandLine;

/// <summary>The streams that a command writes to: one for results, and one for all messages about them. Tests read both.</summary>
internal sealed record Terminal(TextWriter Out, TextWriter Error)
{
    public static Terminal Standard { get; } = Make();

    /// <summary>Standard input.</summary>
    public Stream In { get; init; } = Stream.Null;

    /// <summary>The stream underneath <see cref="Out"/>, for values that are not text.</summary>
    public Stream RawOut { get; init; } = Stream.Null;

    /// <summary>Returns the value of an environment variable, or null if it is not set.</summary>
    public Func<string, string?> Variable { get; init; } = _ => null;

    /// <summary>Prompts the user for a password, and returns null if none is entered. The property is null if input is not interactive.</summary>
    public Func<string, string?>? AskSecret { get; init; }

    /// <summary>Whether a person types the input.</summary>
    public bool IsInteractive => AskSecret is not null;

    /// <summary>Whether <see cref="Out"/> goes to a screen. A pipe or a file gets every byte unchanged.</summary>
    public bool IsOutScreen { get; private init; }

    /// <summary>Whether <see cref="Error"/> goes to a screen.</summary>
    public bool IsErrorScreen { get; private init; }

    /// <summary>
    /// Clears the screen, for a command that redraws it repeatedly. It bypasses <see cref="Out"/>, which would print the control sequences as text.
    /// </summary>
    public void ClearScreen()
    {
        if (IsOutScreen && Variable("TERM") != "dumb") RawOut.Write("\e[H\e[2J"u8);
    }

    /// <summary>Returns the size of the screen, or null if there is no screen or it does not report its size.</summary>
    public (int Columns, int Lines)? ReadScreenSize()
    {
        if (!IsOutScreen || Variable("TERM") == "dumb") return null;
        (int columns, int lines) = (Console.WindowWidth, Console.WindowHeight);

        // To query the size, .NET switches the keyboard to application mode, and would leave it in that mode.
        if (!OperatingSystem.IsWindows()) RawOut.Write("\e[?1l\e>"u8);
        return columns > 1 && lines > 1 ? (columns, lines) : null;
    }

    /// <summary>Puts a <see cref="ScreenWriter"/> in front of each writer that goes to a screen.</summary>
    public static Terminal Of(TextWriter output, bool isOutScreen, TextWriter error, bool isErrorScreen) => new(
        TextWriter.Synchronized(isOutScreen ? new ScreenWriter(output) : output), TextWriter.Synchronized(isErrorScreen ? new ScreenWriter(error) : error))
    {
        IsOutScreen = isOutScreen,
        IsErrorScreen = isErrorScreen,
    };

    /// <summary>
    /// Returns a terminal that detects a closed pipe, for a command that prints indefinitely. The console's stream hides that a pipe's reader has exited, so
    /// <c>watch | head</c> would never end.
    /// </summary>
    public Terminal NoticingClosedPipe()
    {
        if (!ReferenceEquals(this, Standard) || IsOutScreen || OperatingSystem.IsWindows() || RawOut == Stream.Null)
            return this;
        FileStream pipe = new(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        return pipe.CanSeek ? this : this with { Out = new StreamWriter(pipe) { AutoFlush = true }, RawOut = pipe };
    }

    /// <summary>Returns whether an error is EPIPE. That is not a failure: a reader such as head has read all that it wants.</summary>
    public static bool IsClosedPipe(IOException error) => error.HResult == 32;

    /// <summary>Writes a key or a value, either unchanged or, on a screen, formatted by <see cref="ScreenText.Show"/>.</summary>
    public void Write(byte[] bytes, string end, bool keepsLines = false)
    {
        if (IsOutScreen)
            Out.Write(ScreenText.Show(bytes, keepsLines));
        else if (Utf8.IsValid(bytes))
            Out.Write(Encoding.UTF8.GetString(bytes));
        else
            RawOut.Write(bytes);
        Out.Write(end);
    }

    /// <summary>
    /// Writes a message to the error stream. On a screen, every line after the first is indented, so that quoted text cannot be mistaken for a separate
    /// message.
    /// </summary>
    public void Warn(string message) => Error.WriteLine(
        $"dengine: {(IsErrorScreen ? message.Replace("\n  ", "\n", StringComparison.Ordinal).Replace("\n", "\n  ", StringComparison.Ordinal) : message)}");

    /// <summary>Prints an error or a rejection, with what to do about it, and returns the exit code.</summary>
    public int Fail(int exitCode, string message)
    {
        Warn(message);
        return exitCode;
    }

    /// <summary>Creates the standard terminal. It uses UTF-8 regardless of the locale, because the lines that report roles contain arrows.</summary>
    private static Terminal Make()
    {
        UTF8Encoding utf8 = new(encoderShouldEmitUTF8Identifier: false);
        Terminal terminal = Of(
            new StreamWriter(StandardStreams.Open(1), utf8) { AutoFlush = true }, !Console.IsOutputRedirected,
            new StreamWriter(StandardStreams.Open(2), utf8) { AutoFlush = true }, !Console.IsErrorRedirected);
        return terminal with
        {
            Variable = Environment.GetEnvironmentVariable,
            AskSecret = Console.IsInputRedirected ? null : question => SecretPrompt.Ask(terminal.Error, question),
            In = StandardStreams.Open(0),
            RawOut = StandardStreams.Open(1),
        };
    }
}
