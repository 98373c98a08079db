namespace DEngine.Simulation.World;

/// <summary>
/// A node's monotonic clock, which is true time with an offset and a rate. It never goes backward, but may stop, run fast and jump ahead. A restart gives it a
/// new offset, as a reboot does.
/// </summary>
/// <param name="nominalRate">The clock's rate without a fault, in local seconds per true second.</param>
internal sealed class SimulatedClock(double nominalRate)
{
    private readonly List<(TimeSpan At, TimeSpan By)> _jumps = [];
    private TimeSpan _trueBase;
    private TimeSpan _localBase;

    /// <summary>Local seconds per true second. It is 0 while the clock is stopped.</summary>
    public double Rate { get; private set; } = nominalRate;

    public double NominalRate { get; } = nominalRate;

    /// <summary>The highest rate that the clock has had.</summary>
    public double RateMax { get; private set; } = nominalRate;

    /// <summary>Returns the total of the clock's jumps since a true time, in milliseconds.</summary>
    public double JumpedMsSince(TimeSpan trueTime) => _jumps.Where(jump => jump.At >= trueTime).Sum(jump => jump.By.TotalMilliseconds);

    public TimeSpan ToLocal(TimeSpan trueTime) => new((long)((trueTime.Ticks - _trueBase.Ticks) * Rate) + _localBase.Ticks);

    /// <summary>
    /// Returns the first true time at which the clock shows at least <paramref name="local"/>, or the maximum value if the clock is stopped and has not reached
    /// it.
    /// </summary>
    public TimeSpan ToTrue(TimeSpan local)
    {
        if (local <= _localBase) return _trueBase;
        if (Rate == 0) return TimeSpan.MaxValue;
        long ticks = _trueBase.Ticks + (long)((local.Ticks - _localBase.Ticks) / Rate);
        while (ToLocal(new TimeSpan(ticks)) < local) ticks++;
        return new TimeSpan(ticks);
    }

    /// <summary>Sets the clock to show <paramref name="local"/> now, as when the machine boots.</summary>
    public void Restart(TimeSpan now, TimeSpan local) => (_trueBase, _localBase) = (now, local);

    public void Jump(TimeSpan now, TimeSpan by)
    {
        Restart(now, ToLocal(now) + by);
        _jumps.Add((now, by));
    }

    public void SetRate(TimeSpan now, double rate)
    {
        Restart(now, ToLocal(now));
        (Rate, RateMax) = (rate, Math.Max(RateMax, rate));
    }
}
