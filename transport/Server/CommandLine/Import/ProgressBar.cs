namespace DEngine.Server.CommandLine.Import;

/// <summary>A progress bar that grows under a scale. It never moves the cursor back, so it looks the same on a screen and in a log file.</summary>
internal sealed class ProgressBar : IDisposable
{
    private const int Width = 50;

    private readonly TextWriter _output;
    private readonly long _total;
    private int _drawn;

    public ProgressBar(TextWriter output, string title, long total)
    {
        (_output, _total) = (output, total);
        output.WriteLine(title);
        output.WriteLine($"[{"0%",-(Width / 2)}{"100%",Width / 2}]");
        output.Write('[');
    }

    public void Show(long done)
    {
        int due = done >= _total ? Width : (int)((double)done / _total * Width);
        if (due <= _drawn) return;
        _output.Write(new string('#', due - _drawn));
        _drawn = due;
    }

    /// <summary>Ends the line even if the bar is incomplete, so that the next message starts on a new line.</summary>
    public void Dispose() => _output.WriteLine($"{new string(' ', Width - _drawn)}]");
}
