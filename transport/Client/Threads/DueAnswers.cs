namespace DEngine.Threads;

/// <summary>An outcome that is decided under a lock, and delivered after it: what waits for it may start further requests.</summary>
internal interface IDueAnswer
{
    IDueAnswer? Next { get; set; }

    void Deliver();
}

/// <summary>Outcomes in the order in which they were decided. Under their owner's lock.</summary>
internal sealed class DueAnswers
{
    private IDueAnswer? _first;
    private IDueAnswer? _last;

    /// <summary>Without the lock: delivers what <see cref="Take"/> has returned.</summary>
    public static void Deliver(IDueAnswer? first)
    {
        while (first is { } answer)
        {
            (first, answer.Next) = (answer.Next, null);
            answer.Deliver();
        }
    }

    public void Add(IDueAnswer answer)
    {
        if (_last is null) _first = answer;
        else _last.Next = answer;
        _last = answer;
    }

    public IDueAnswer? Take()
    {
        IDueAnswer? first = _first;
        (_first, _last) = (null, null);
        return first;
    }
}
