namespace DEngine.Sqlite;

/// <summary>Delivers warnings about the files to the log. The node opens the database before there is a logger, so early ones are kept. Thread-safe.</summary>
internal sealed class DatabaseWarnings
{
    private const int Capacity = 16;

    private readonly List<string> _early = [];
    private Action<string>? _log;

    public void Report(string message)
    {
        lock (_early)
        {
            // The node's threads must not wait for a logger, or fail with it.
            if (_log is { } log) _ = Task.Run(() => log(message));
            else if (_early.Count < Capacity) _early.Add(message);
        }
    }

    public void Subscribe(Action<string> log)
    {
        lock (_early)
        {
            _log = log;
            _early.ForEach(Report);
            _early.Clear();
        }
    }
}
