using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>The disk steps that control the order of disk jobs, or that affect particular files.</summary>
internal sealed partial class SimulatedWorld
{
    /// <summary>Performs such a step. Returns false if the step is of another kind.</summary>
    private bool PerformOnDisk(SimulatedNode node, NodeStep step)
    {
        switch (step)
        {
            case NamedDamageStep corruption:
                node.CorruptNamed(corruption);
                return true;
            case TransferCorruptionStep corruption:
                node.CorruptTransferFiles(corruption.Offset);
                return true;
            case ReadOutageStep outage:
                TimeSpan end = Queue.Now + outage.Duration;
                node.Faults.FailReads(node.Position, outage.Suffix, _plan.Node.Raft.ElectionTimeoutMin, isOver: () => IsSettled || Queue.Now >= end);
                return true;
            case ReturnFilesStep:
                if (node.CanGetFilesBack) Restart(node, node.PutFilesBack);
                return true;
            case DiskResumeStep resume:
                node.Hang(resume.Part, TimeSpan.Zero);
                foreach (SimulationEvent putOff in node.TakeDeferred()) Queue.After(TimeSpan.Zero, putOff);
                return true;
            case DiskAdvanceStep advance:
                if (node.TakeWaitingJob(advance.Part) is not { } job) return true;
                DiskPart part = job.Kind == EventKind.SnapshotStep ? DiskPart.Snapshots : DiskPart.Log;
                node.Hang(part, TimeSpan.Zero);
                Process(job);
                node.Hang(part, Queue.Now + Lasting.Forever);
                return true;
            default:
                return false;
        }
    }
}
