namespace DEngine.Interleaving.Tests;

/// <summary>
/// Threads of which one runs at a time. At each scheduling point (a step), the <see cref="ChoicePath"/> decides which one runs next.
/// </summary>
/// <param name="preemptionsMax">How many times in one run a runnable thread may be preempted.</param>
internal sealed class ThreadSet(int preemptionsMax) : IDisposable
{
    [ThreadStatic]
    private static Member? _current;

    private readonly List<Member> _members = [];
    private readonly List<Member> _ready = [];
    private readonly List<(int Thread, string At)> _steps = [];
    private readonly SemaphoreSlim _returnToCaller = new(0);
    private ChoicePath _path = new();
    private Exception? _failure;
    private int _running;
    private int _preemptions;
    private bool _isBeginning;
    private volatile bool _isAbandoned;

    /// <summary>The last run's steps, in order: which thread, and where.</summary>
    public string Steps => string.Join(", ", _steps.Select(step => $"{step.Thread} {step.At}"));

    /// <summary>
    /// Runs the threads from their first steps to their ends, in the order that the path selects. Code before a thread's first step touches no
    /// shared state, so each thread is advanced to that step beforehand.
    /// </summary>
    /// <exception cref="Exception">A thread threw this exception, or the threads are deadlocked.</exception>
    public void Run(Action[] bodies, ChoicePath path)
    {
        while (_members.Count < bodies.Length) _members.Add(new Member(this, _members.Count + 1));
        (_path, _failure, _isAbandoned, _running, _preemptions) = (path, null, false, bodies.Length, 0);
        _steps.Clear();
        _isBeginning = true;
        for (int i = 0; i < bodies.Length; i++)
        {
            _members[i].Begin(bodies[i]);
            _returnToCaller.Wait();
        }

        _isBeginning = false;
        if (_running > 0)
        {
            if (_failure is not null) Abandon(_failure);
            else if (Choose(self: null) is { } first) first.Continue();
            else Abandon(new InterleavingException("all threads wait at their first steps"));
            _returnToCaller.Wait();
        }

        if (_failure is not null) throw _failure;
    }

    /// <summary>A scheduling point, at which another thread may run. The caller continues only when the condition holds.</summary>
    public static void Step(string at, Func<bool>? until = null)
    {
        // Setup before the threads start, and checks after they have ended, have no steps.
        if (_current is { } self) self.Set.Step(self, at, until);
        else if (until is not null && !until()) throw new InvalidOperationException($"{at} waits outside of any thread that is tried");
    }

    /// <summary>Ends the threads.</summary>
    public void Dispose()
    {
        foreach (Member member in _members) member.Dispose();
        _returnToCaller.Dispose();
    }

    private void Step(Member self, string at, Func<bool>? until)
    {
        if (_isAbandoned) throw new AbandonedException();
        self.Until = until;
        Member? next = _isBeginning ? null : Choose(self);
        if (next != self)
        {
            if (next is not null) next.Continue();
            else if (_isBeginning) _returnToCaller.Release();
            else Abandon(new InterleavingException($"all threads wait, the last one at {at}"));
            if (!_isAbandoned) self.WaitForTurn();
            if (_isAbandoned) throw new AbandonedException();
        }

        self.Until = null;
        _steps.Add((self.Number, at));
    }

    private void End(Exception? error)
    {
        if (error is not AbandonedException) _failure ??= error;
        bool isLast = Interlocked.Decrement(ref _running) == 0;
        if (isLast || _isBeginning) _returnToCaller.Release();
        else if (_isAbandoned) return;
        else if (_failure is not null) Abandon(_failure);
        else if (Choose(self: null) is { } next) next.Continue();
        else Abandon(new InterleavingException("the threads that are left wait for ever"));
    }

    /// <summary>Chooses the next thread to run. The running thread is the first option, so that most paths switch threads rarely.</summary>
    private Member? Choose(Member? self)
    {
        _ready.Clear();
        if (self is { IsReady: true }) _ready.Add(self);
        bool canGoOn = _ready.Count > 0;
        if (canGoOn && _preemptions == preemptionsMax) return self;
        foreach (Member member in _members)
        {
            if (member != self && member.IsReady) _ready.Add(member);
        }

        Member? next = _ready.Count == 0 ? null : _ready[_path.Choose(_ready.Count)];
        if (canGoOn && next != self) _preemptions++;
        return next;
    }

    /// <summary>Unwinds every paused thread with an exception, because the interleaving has already failed.</summary>
    private void Abandon(Exception failure)
    {
        _failure ??= failure;
        _isAbandoned = true;
        foreach (Member member in _members)
        {
            if (member != _current && !member.IsOver) member.Continue();
        }
    }

    private sealed class AbandonedException : Exception;

    private sealed class Member : IDisposable
    {
        private readonly SemaphoreSlim _turn = new(0);
        private readonly Thread _thread;
        private Action? _body;

        public Member(ThreadSet set, int number)
        {
            (Set, Number) = (set, number);
            _thread = new Thread(RunThread) { IsBackground = true, Name = $"tried thread {number}" };
            _thread.Start();
        }

        public ThreadSet Set { get; }

        public int Number { get; }

        public bool IsOver { get; private set; } = true;

        public Func<bool>? Until { get; set; }

        public bool IsReady => !IsOver && (Until is null || Until());

        public void Begin(Action body)
        {
            (_body, IsOver, Until) = (body, false, null);
            Continue();
        }

        public void Continue() => _turn.Release();

        public void WaitForTurn() => _turn.Wait();

        public void Dispose()
        {
            _body = null;
            Continue();
            _thread.Join();
            _turn.Dispose();
        }

        private void RunThread()
        {
            _current = this;
            while (true)
            {
                WaitForTurn();
                if (_body is not { } body) return;
                Exception? error = null;
                try
                {
                    if (!Set._isAbandoned) body();
                }
                catch (Exception thrown)
                {
                    error = thrown;
                }

                IsOver = true;
                Set.End(error);
            }
        }
    }
}
