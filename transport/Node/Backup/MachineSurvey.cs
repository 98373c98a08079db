using DEngine.Configuration.Schema;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine.Directories;

/// <summary>Collects what a restore reports about the state machines in a backup. It reads their snapshot pieces without the application's code.</summary>
internal sealed class MachineSurvey
{
    private readonly List<Part> _parts = [];

    /// <summary>The registry of state machines, or null below feature level 0.2, which has neither versions nor services.</summary>
    private MachineRegistry? _registry;

    /// <summary>The state machines that have a state or commands in the backup.</summary>
    public IEnumerable<string> Names => _parts.Select(static part => part.Name);

    /// <summary>One line for each state machine whose code has a version, or has commands to apply.</summary>
    public IEnumerable<string> CodeRequirements => _parts.Select(static part => part.CodeRequirement).OfType<string>();

    /// <summary>Warnings about adopted states that the backup does not contain, and about pending work with external side effects.</summary>
    public IEnumerable<string> Warnings => _parts.Select(static part => part.AdoptionWarning).Append(PendingWorkWarning).OfType<string>();

    private string? PendingWorkWarning => _parts.Select(static part => part.PendingWorkWarning).OfType<string>().ToArray() is [_, ..] work
        ? $"this state may contain pending work with external side effects, which the old cluster may already have done: {string.Join("; ", work)}. "
            + "The application runs this work at startup. "
            + $"For a restore drill, or to inspect the state first, start the application with {FieldPaths.HoldHandlers} = true (DENGINE__HANDLERS__HOLD=true)"
            + ". The pause counts toward GiveUpAfter, so a pending call can time out without being attempted"
        : null;

    /// <param name="piece">The next piece of a snapshot's state. The store's pieces are ignored.</param>
    /// <exception cref="InvalidDataException">The piece cannot be read.</exception>
    public void Read(ReadOnlySpan<byte> piece)
    {
        if (piece.StartsWith(SetPieces.Registry)) _registry = Fields.Read(piece[SetPieces.Registry.Length..], MachineRegistry.Read);
        else if (_registry is null || MachineName.Of(piece) is not { } name) return;
        else if (piece.StartsWith(SetPieces.Steps)) _parts.LastOrDefault()?.ReadSteps(piece);
        else if (_parts is [.., var last] && last.Name == name) last.ReadState(piece[NamePrefix.LengthOf(name)..]);
        else _parts.Add(new Part(name, _registry.RecordOf(name).Code.Version));
    }

    private sealed class Part(string name, int version)
    {
        /// <summary>The service's data, or null if the pieces belong to a custom state machine.</summary>
        private ServiceData? _data = ServiceData.Blank;
        private bool _hasServiceSteps;
        private long _commands;
        private int _oldestVersion = int.MaxValue;
        private long _adoptedAt;

        public string Name => name;

        public string? CodeRequirement => _commands == 0
            ? version == 0 ? null : $"\"{name}\" needs version {version} of its code, or a later version that can read its state."
            : $"\"{name}\" needs {(version == 0 ? "the code that the cluster ran" : $"version {version} of its code")}"
                + $"{(_oldestVersion < version ? $", including the code paths for version {_oldestVersion} and later" : "")}: "
                + $"the application applies {Count(_commands, "command")} when it starts.";

        public string? AdoptionWarning => _adoptedAt == 0 ? null
            : $"a node's state of \"{name}\" was adopted at entry {_adoptedAt}, and the log does not contain that state. "
                + $"Unless replaying the commands reproduces it, \"{name}\" will halt. A restore point after the next full backup contains that state";

        public string? PendingWorkWarning
        {
            get
            {
                ServiceData data = _data ?? ServiceData.Blank;
                (long Count, string What)[] kinds =
                [
                    (data.PendingCalls.Count, "pending call"), (data.Timers.Count, "timer"),
                    (data.Events.Handlers.Sum(static handler => handler.Pending), "unhandled event"),
                ];
                string[] found = [.. kinds.Where(static kind => kind.Count > 0).Select(static kind => Count(kind.Count, kind.What))];
                if (_commands == 0 || (data.IsBlank && !_hasServiceSteps)) return found.Length == 0 ? null : $"\"{name}\" has {string.Join(", ", found)}";

                // Only the application's code can determine what work remains after those commands.
                string before = found.Length == 0 ? "" : $", or complete the {string.Join(", ", found)} of its last saved state";
                return $"\"{name}\" has {Count(_commands, "unapplied command")}, which may start such work{before}";
            }
        }

        public void ReadState(ReadOnlySpan<byte> piece)
        {
            try
            {
                if (_data is not null) _data = ServiceDataReader.TryAdd(_data, piece) ?? _data;
            }
            catch (InvalidDataException)
            {
                _data = null;
            }
        }

        public void ReadSteps(ReadOnlySpan<byte> piece)
        {
            foreach (MachineStep step in SetPieces.ReadSteps(piece))
            {
                _hasServiceSteps |= step.Kind == StepKind.Service && !step.IsBatch;
                if (step.Kind == StepKind.Adopt) _adoptedAt = step.Index;
                if (step.RunsCode) (_commands, _oldestVersion) = (_commands + Math.Max(1, step.CommandCount), Math.Min(_oldestVersion, step.OldestVersion));
            }
        }

        private static string Count(long count, string what) => $"{count} {what}{(count == 1 ? "" : "s")}";
    }
}
