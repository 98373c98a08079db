using System.Globalization;
using System.Runtime.InteropServices;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture;

/// <summary><c>torture DIRECTORY MINUTES=30 SEED= RATE= MODE= CHEAT=</c>, where an empty value is the default.</summary>
internal static class TortureCommand
{
    public static async Task<int> RunAsync(string directory, string[] assignments)
    {
        TorturePlan plan = new(TimeSpan.FromMinutes(30), Random.Shared.Next(1_000_000));
        foreach (string[] assignment in assignments.Select(text => text.Split('=', 2)))
        {
            plan = assignment switch
            {
                [_, ""] => plan,
                ["MINUTES", var minutes] => plan with { Duration = TimeSpan.FromMinutes(double.Parse(minutes, CultureInfo.InvariantCulture)) },
                ["SEED", var seed] => plan with { Seed = int.Parse(seed, CultureInfo.InvariantCulture) },
                ["RATE", var rate] => plan with { Rate = int.Parse(rate, CultureInfo.InvariantCulture) },
                ["MODE", var mode] => plan with { Mode = StorageMode.Of(mode) },
                ["CHEAT", var cheat] => plan with { Cheats = cheat != "0" },
                _ => throw new ArgumentException($"{assignment[0]} is none of MINUTES=, SEED=, RATE=, MODE= and CHEAT="),
            };
        }

        // A frozen node would outlive a signal to the process group.
        using CancellationTokenSource interrupted = new();
        using PosixSignalRegistration onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
        using PosixSignalRegistration onTerminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
        using TortureRun run = new(plan, directory, Console.WriteLine);
        Exception? failure = await run.RunAsync(interrupted.Token);
        Console.WriteLine(failure switch
        {
            null => $"Seed {plan.Seed} has passed: {run.Tally.Checked} answers were judged under {run.Tally.SumOf(Tally.Faults)} faults.",
            _ when interrupted.IsCancellationRequested => $"Seed {plan.Seed} was interrupted. History and logs are in {run.Folder}",
            _ =>
                $"Seed {plan.Seed} has FAILED: {(failure is WrongResponseException or FindingException ? failure.Message : failure)}\nHistory and "
                + $"logs are in {run.Folder}",
        });
        return failure is null ? 0 : 1;

        void Interrupt(PosixSignalContext signal)
        {
            signal.Cancel = true;
            interrupted.Cancel();
        }
    }
}
